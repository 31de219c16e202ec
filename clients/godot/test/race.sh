# shellcheck shell=bash disable=SC2154
# Part of `run`: two players race for the cells along a border, in a world with the rules of race/rules.gd.
echo "--- a race for cells"
game=$work/race
(cd "$work" && "$marchland" new race --gdscript >/dev/null)
rm -r "$game"/rules/{*.gd,tests} "$game"/godot/main.{gd,tscn} "$game/content/map.tmx"
cp "$here/test/race/rules.gd" "$game/rules/main.gd"
cp "$here"/test/{race/play.gd,cluster.gd} "$here/demo/server_pages.gd" "$game/godot"
(cd "$game" && "$marchland" generate && "$marchland" build)
import "$game/godot"
marchland=$game/target/race start_cluster --grid 2x1
errors=ERROR run 240 "race: ok" --path "$game/godot" --max-fps 60 -s play.gd -- "$work/ready.json"
"$marchland" verify --ready-file "$work/ready.json"
stop_cluster
