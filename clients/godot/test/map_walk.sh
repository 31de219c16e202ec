# shellcheck shell=bash
# Part of `run`: exports the scene that map_export.gd saved, serves it instead of the running world, and walks in it.
echo "--- a map drawn in Godot"
run 60 "^Exported .*42x28 tiles" --path "$work/project" -s addons/marchland/export_map.gd -- town.tscn "$work/town.tmx"
mkdir "$work/project/levels"
cp "$work/project/town.tscn" "$work/project/levels"
run 120 "^Exported" --editor --path "$work/project" -s test/map_menu.gd -- "$work/menu.tmx" "$work/maps" \
  >"$work/menu.log" || { cat "$work/menu.log"; exit 1; }
cmp "$work/town.tmx" "$work/menu.tmx"
cmp "$work/town.tmx" "$work/maps/town.tmx"
stop_cluster
start_cluster --nodes 1 --map "$work/town.tmx"
run 240 "map walk: ok" --path "$work/project" -s test/map_walk.gd -- "$work/ready.json"
