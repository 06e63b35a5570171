#!/usr/bin/env bash
# What `npm run demo` runs: the set-up, the build, then the main job, narrated, on a throw-away etcd cluster.
set -euo pipefail

. "$(dirname "${BASH_SOURCE[0]}")/../env.sh"
cd "$checkout"

test/setup.sh --demo
if test/allows.sh mount pid >/dev/null; then exec test/without-samba.sh node test/demo/demo.ts; fi
# The demo starts no fence and runs no command. Of CTDB it uses only `ctdb listnodes`, which reads a file and asks no ctdbd.
exec node test/demo/demo.ts
