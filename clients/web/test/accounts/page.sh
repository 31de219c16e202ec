# shellcheck shell=bash
# . page.sh PAGE MARCHLAND [BASE_PORT]: enters a temporary folder with the files of a page of the docs. Its commands are
# in steps/1, steps/2 and so on.
set -euo pipefail
marchland=$(realpath "$2")
port=${3:-24000}
here=$(realpath "$(dirname "${BASH_SOURCE[0]}")")
page=$(realpath "$here/../../../../docs/$1")
work=$(mktemp -d)
finish() {
  local code=$?
  [ $code = 0 ] || tail -n 20 "$work"/*.log || true
  # Everything that the page starts is a child of this shell.
  for job in $(jobs -p); do kill -TERM "$job" 2>/dev/null && wait "$job" || true; done
  rm -rf "$work"
}
trap finish EXIT
cd "$work"
mkdir bin steps
ln -s "$marchland" bin/marchland
export PATH=$work/bin:$PATH

# The page's files, each under its name, and its commands in their order.
awk '
  /^`[a-z.-]+`:$/ { name = $0; gsub(/[`:]/, "", name); next }
  /^```/ {
    if (inside) { inside = 0; name = ""; next }
    if ($0 == "```sh") name = "steps/" ++steps
    inside = 1
    next
  }
  inside && name != "" { print > name }' "$page"
# Another program may use the page's ports on this machine.
sed -i -E "s/\b[78]([0-9]{3})\b/$((port / 1000))\1/g" ./*.mjs node.toml steps/*
