#!/usr/bin/env bash
# What `npm run demo` runs: the set-up, the build, then the main job, narrated, on a throw-away etcd cluster.
set -euo pipefail

. "$(dirname "${BASH_SOURCE[0]}")/../env.sh"
cd "$checkout"

test/setup.sh --demo
if test/allows.sh mount pid >/dev/null; then exec test/without-samba.sh node test/demo/demo.ts; fi
# The demo starts no fence and runs no command. So no daemon is in its way, only a `ctdb` that lists the machine's nodes.
PATH=$checkout/test/support/missing:$PATH exec node test/demo/demo.ts
