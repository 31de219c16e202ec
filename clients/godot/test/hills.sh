# shellcheck shell=bash
# Part of `run`: checks the Godot project of `marchland new --3d`, without a server.
echo "--- the 3D template"
hills=$work/hills
mkdir -p "$hills/addons"
cp "$top"/games/hills/godot/*.* "$hills"
cp -r "$here/addons/marchland" "$hills/addons"
import "$hills"
errors='ERROR\|Warning' run 60 "^Exported" --path "$hills" -s addons/marchland/export_map.gd -- level.tscn map.level
# The header has the payload's hash. The rest depends on the version of zlib.
cmp -n 24 "$hills/map.level" "$top/games/hills/content/map.level" ||
  { echo "export games/hills/godot/level.tscn to games/hills/content/map.level again"; exit 1; }
cp "$here/test/strict.cfg" "$hills/override.cfg"
errors=ERROR run 60 "scripts: ok" --path "$hills" -s "$here/test/scripts.gd" -- res://
