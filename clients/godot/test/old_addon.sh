# shellcheck shell=bash
# Part of `run`: the first release of the addon plays in the running cluster, and its demo runs on the current addon.
echo "--- the first release of the addon"
release=44cf2fd
checkout=${MARCHLAND_CHECKOUT:-$top}
if git -C "$checkout" cat-file -e "$release^{commit}" 2>/dev/null; then
  mkdir "$work/old"
  git -C "$checkout" archive "$release:clients/godot" | tar -x -C "$work/old"
  import "$work/old"
  run 120 "demo: ok" --path "$work/old" -s test/demo.gd -- "$work/ready.json"

  echo "--- its demo, on the current addon"
  rm -r "$work/old/addons"
  cp -r "$here/addons" "$work/old"
  import "$work/old"
  run 120 "demo: ok" --path "$work/old" -s test/demo.gd -- "$work/ready.json"
else
  echo "skipped: this checkout does not have commit $release; fetch the full history with git fetch --unshallow"
  [ -z "${MARCHLAND_CI_STRICT:-}" ] || exit 1
fi
