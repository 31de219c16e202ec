# shellcheck shell=bash
# Part of `run`: the last release's addon plays in the running cluster, and its demo runs on the current addon.
echo "--- the addon of release 0.2.0"
release=ed9004f
checkout=${MARCHLAND_CHECKOUT:-$top}
if git -C "$checkout" cat-file -e "$release^{commit}" 2>/dev/null; then
  for project in released updated; do
    mkdir "$work/$project"
    git -C "$checkout" archive "$release:clients/godot" | tar -x -C "$work/$project"
  done
  import "$work/released"
  run 180 "demo: ok" --path "$work/released" -s test/demo.gd -- "$work/ready.json"

  echo "--- its demo, on the current addon"
  rm -r "$work/updated/addons"
  cp -r "$here/addons" "$work/updated"
  import "$work/updated"
  run 180 "demo: ok" --path "$work/updated" -s test/demo.gd -- "$work/ready.json"
else
  echo "skipped: this checkout does not have commit $release; fetch the full history with git fetch --unshallow"
  [ -z "${MARCHLAND_CI_STRICT:-}" ] || exit 1
fi
