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

# released.sh has unpacked it, or has reported a checkout without its history.
if [ -d "$work/released" ]; then
  echo "--- the addon of release 0.2.0 in levels"
  walker=$work/released walk_in yard.level --grid 2x2
  walker=$work/released walk_in side.tmx --nodes 1
fi
