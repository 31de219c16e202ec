# What steps of both .ci/run and .ci/soak use. Fixed ports are below 12000, because tests pick free ones from there on.
# shellcheck shell=bash

# need PACKAGE[:COMMAND]...: installs the Debian packages that are missing. COMMAND counts however it was installed.
need() {
  local each missing=()
  for each; do
    command -v "${each#*:}" >/dev/null \
      || dpkg-query -W -f '${Status}' "${each%:*}" 2>/dev/null | grep -q 'ok installed' \
      || missing+=("${each%:*}")
  done
  [ ${#missing[@]} != 0 ] || return 0
  # Steps that run at the same time must not install at the same time.
  DEBIAN_FRONTEND=noninteractive flock "${TMPDIR:-/tmp}/marchland-apt.lock" \
    sh -c 'apt-get update -qq && apt-get install -qq -y --no-install-recommends "$@" >/dev/null' - "${missing[@]}"
}

# Debian's Node.js is too old, so this one comes from conda-forge.
need_node() {
  local tools=${TMPDIR:-/tmp}/marchland-node
  PATH=$tools/bin:$PATH
  node --eval 'process.exit(parseInt(process.versions.node) >= 26 ? 0 : 1)' 2>/dev/null \
    || micromamba create -y -q -p "$tools" -c conda-forge nodejs=26
}

# Installs Chromium, its driver, axe-core and TypeScript outside the project, and sets NODE_PATH and MARCHLAND_TSC.
need_browser() {
  local tools=${TMPDIR:-/tmp}/marchland-browser-tools
  need chromium
  need_node
  export NODE_PATH=$tools/node_modules MARCHLAND_TSC=$tools/node_modules/.bin/tsc
  if [ ! -d "$NODE_PATH/axe-core" ] || [ ! -x "$MARCHLAND_TSC" ]; then
    flock "$tools.lock" npm install --prefix "$tools" --no-save --no-audit --no-fund \
      playwright-core typescript@7.1 axe-core
  fi
}

# Installs Microsoft's test client for the Debug Adapter Protocol outside the project, and sets NODE_PATH.
need_debug_client() {
  local tools=${TMPDIR:-/tmp}/marchland-debugger-tools
  need_node
  export NODE_PATH=$tools/node_modules
  [ -d "$NODE_PATH/@vscode/debugadapter-testsupport" ] \
    || flock "$tools.lock" npm install --prefix "$tools" --no-save --no-audit --no-fund @vscode/debugadapter-testsupport
}

# Lets a CPU-bound step use only the CPU time that the cluster tests of its stage leave over.
yield_cpu() {
  chrt --idle --pid 0 "$BASHPID"
}

# with_cluster BINARY PORT BOTS COMMAND...: runs COMMAND against a new cluster, which must then verify and stop cleanly.
with_cluster() {
  local binary=$1 port=$2 bots=$3 folder up code=0
  shift 3
  folder=$(mktemp -d)
  export READY_FILE=$folder/ready.json UP_LOG=$folder/up.log
  "$binary" up --data "$folder/data" --bots "$bots" --ready-file "$READY_FILE" --base-port "$port" >"$UP_LOG" 2>&1 &
  up=$!
  eventually test -s "$READY_FILE" && "$@" && "$binary" verify --ready-file "$READY_FILE" || code=1
  kill -TERM "$up" 2>/dev/null || code=1
  wait "$up" || { echo "up did not stop cleanly"; code=1; }
  [ $code = 0 ] || tail -n 30 "$UP_LOG" "$folder"/data/node-*/node.log
  rm -rf "$folder"
  return $code
}

# eventually COMMAND...: polls until COMMAND succeeds, for at most two minutes.
eventually() {
  for _ in $(seq 600); do
    if "$@"; then return; fi
    sleep 0.2
  done
  echo "timed out: $*"
  return 1
}

# play_in_browser BINARY BOTS: Chromium plays the demo among bots.
play_in_browser() {
  need_browser
  MARCHLAND_BIN=$1 MARCHLAND_PLAY_URL=http://127.0.0.1:6201/play with_cluster "$1" 6000 "$2" browser_tests
}

browser_tests() {
  local name
  for name in accounts social economy instances lobby play; do node "clients/web/test/$name.test.mjs" || return; done
}

# test_deployments BINARY [PYTEST-ARGUMENT...]
test_deployments() {
  if ! unshare --net true || ! command -v micromamba >/dev/null; then
    echo "SKIPPED: the deployment tests need root and micromamba"
    [ -z "${MARCHLAND_CI_STRICT:-}" ]
    return
  fi
  need iproute2:ip openssl pebble
  need_node
  python3 -c 'import ensurepip' || need python3-venv
  deploy/test/run "$@"
}
