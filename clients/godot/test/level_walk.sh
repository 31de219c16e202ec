# shellcheck shell=bash
# Part of `run`: plays a 3D level and a side view, in worlds that replace the running one.
walk_in() {
  echo "--- $1"
  stop_cluster
  start_cluster --map "$top/maps/tests/levels/$1" "${@:2}"
  run 240 "level walk: ok" --path "$work/project" --max-fps 60 -s test/level_walk.gd -- "$work/ready.json"
}
walk_in yard.level --grid 2x2
walk_in side.tmx --nodes 1
