# Sourced by test/setup.sh.

# True when node_modules holds what package-lock.json names: npm's own record of what it installed has the same
# versions, except for optional packages made for other machines.
npm_packages_match() {
  [ -f node_modules/.package-lock.json ] || return 1
  node -e '
    const { readFileSync } = require("node:fs");
    const packages = (file) => JSON.parse(readFileSync(file, "utf8")).packages;
    const wanted = packages("package-lock.json");
    const installed = packages("node_modules/.package-lock.json");
    const same = Object.entries(wanted).every(([path, { version, integrity, optional }]) =>
      path === "" ||
      (installed[path] === undefined
        ? optional === true
        : installed[path].version === version && installed[path].integrity === integrity));
    process.exit(same && Object.keys(installed).every((path) => path in wanted) ? 0 : 1);
  '
}

install_npm_packages() {
  has node && has npm || fail 'missing in PATH: node or npm; install them'
  # The Node.js of package-lock.json needs it, and Debian's own does not.
  [[ $(ldconfig -p) == *libatomic.so.1* ]] || install_debian_packages libatomic1
  if ! npm_packages_match; then
    say 'installing the npm packages of package-lock.json into node_modules'
    # Adds and removes single packages in seconds; npm ci fetches all of them anew.
    if [ -d node_modules ]; then quietly npm install --no-save --prefer-offline --no-audit || true; fi
    npm_packages_match || npm ci --no-audit || fail 'npm ci failed'
  fi
  [ -x node_modules/.bin/node ] || fail 'node_modules has no Node.js: run npm ci --include=optional'
}
