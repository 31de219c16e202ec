# shellcheck shell=bash
# Part of `run`: plays a 3D level and a side view, in worlds that replace the running one.
walk_in() {
  echo "--- $1"
  stop_cluster
  start_cluster --map "$top/region-node/maps/tests/levels/$1" "${@:2}"
  run 240 "level walk: ok" --path "${walker:-$work/project}" --max-fps 60 -s test/level_walk.gd -- "$work/ready.json"
}
walk_in yard.level --grid 2x2
walk_in capsule.level --grid 2x2
walk_in side.tmx --nodes 1

# old_addon.sh has already reported a checkout without its history.
if git -C "$checkout" cat-file -e "76ea886^{commit}" 2>/dev/null; then
  echo "--- the addon of 76ea886 in its own levels"
  mkdir "$work/cylinders"
  git -C "$checkout" archive 76ea886:clients/godot | tar -x -C "$work/cylinders"
  import "$work/cylinders"
  walker=$work/cylinders walk_in yard.level --grid 2x2
  walker=$work/cylinders walk_in side.tmx --nodes 1
fi
