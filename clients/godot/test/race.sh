# shellcheck shell=bash disable=SC2154
# Part of `run`: two players race for the cells along a border, in a world with the rules of race/rules.gd.
# Then both client libraries walk against a wall there.
echo "--- a race for cells"
game=$work/race
(cd "$work" && "$marchland" new race --gdscript >/dev/null)
rm -r "$game"/rules/{*.gd,tests} "$game/content/map.tmx"
cp "$here/test/race/rules.gd" "$game/rules/main.gd"
(cd "$game" && "$marchland" generate && "$marchland" build)
cp -r "$work/project" "$work/racers"
cp "$here"/test/race/{play,walk}.gd "$game/godot/race.gd" "$work/racers"
import "$work/racers"
marchland=$game/target/race start_cluster --grid 2x1
errors=ERROR run 240 "race: ok" --path "$work/racers" --max-fps 60 -s play.gd -- "$work/ready.json"
errors=ERROR run 120 "walk: ok" --path "$work/racers" --max-fps 60 -s walk.gd -- "$work/ready.json"
timeout 120 node "$top/clients/web/test/cell-walk.mjs" "http://127.0.0.1:$((port + 201))"
"$marchland" verify --ready-file "$work/ready.json"
stop_cluster
