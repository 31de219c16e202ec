# shellcheck shell=bash disable=SC2154
# Part of `run`: follows docs/first-game-gdscript.md without Rust, up to two players in Godot. Then it
# plays the sandbox template.
echo "--- a game in GDScript"
game=$work/mygame
without_rust=(env -u CARGO PATH=/nonexistent "$marchland")
in_game() { (cd "$game" && "${without_rust[@]}" "$@"); }

# dev_says TEXT: waits until `marchland dev` has printed it.
dev_says() {
  for _ in $(seq 1200); do grep -m 1 "$1" "$work/up.log" && return; sleep 0.1; done
  echo "dev did not print: $1"
  exit 1
}

(cd "$work" && "${without_rust[@]}" new mygame --gdscript && "${without_rust[@]}" new my3d --gdscript --3d)
in_game generate --check
in_game init --out ../live --hosts "localhost:$((port + 101))" | grep -F 'marchland publish --profile'
(cd "$work/live/node-1" && "$marchland" node --check)
(cd "$work/live/node-1" && "$game/target/mygame" node --check)
(cd "$game" && exec "${without_rust[@]}" dev -- --base-port "$port") >"$work/up.log" 2>&1 &
up=$!
dev_says 'play at'
printf 'extends MarchlandRules\nvar score := 0\n' >"$game/rules/gift.gd"
dev_says 'the previous build is still running'
grep 'rules/gift.gd:2' "$work/up.log"
# The page's files arrive at once, so that one reload has them all.
cp -r "$game" "$work/edited"
node "$top/games/meadow/page/write.mjs" "$top/docs/first-game-gdscript.md" "$work/edited"
sed -i 's/^\tctx.give(.*/&\n\tprint("a gift from ", ctx.name(who))/' "$work/edited/rules/gift.gd"
printf '%s\n' 'extends MarchlandRules' 'func plugin(app: App) -> void: app.command("pick", pick)' \
  'func pick(_ctx: Ctx, at: int) -> int: return [1][at]' >"$work/edited/rules/faulty.gd"
kill -STOP "$up"
cp -r "$work"/edited/{rules,content} "$game"
kill -CONT "$up"
dev_says 'reloaded'
in_game test
if in_game admin --profile target/marchland-dev/world call pick '{"at": 3}'; then exit 1; fi
dev_says 'in pick (rules/faulty.gd:3)'

sed "s/:7201/:$((port + 201))/; s/:7301/:$((port + 301))/" "$top/games/meadow/page/gift.gd" >"$game/godot/gift.gd"
import "$game/godot"
run 120 "^Godot played" --path "$game/godot" --max-fps 60 -s gift.gd
dev_says 'a gift from Gail'
[ "$(grep -c 'a gift from' "$work/up.log")" = 1 ]
stop_cluster

echo "--- the sandbox template"
game=$work/sandbox
(cd "$work" && "${without_rust[@]}" new sandbox --gdscript --sandbox)
in_game generate --check
(cd "$game" && exec "${without_rust[@]}" dev -- --base-port "$port") >"$work/up.log" 2>&1 &
up=$!
sed -i "s/:7201/:$((port + 201))/; s/:7301/:$((port + 301))/" "$game"/godot/main.{gd,tscn}
cp "$top/games/sandbox/play.gd" "$game/godot"
import "$game/godot"
dev_says 'play at'
errors=ERROR run 120 "sandbox: ok" --path "$game/godot" --max-fps 60 -s play.gd
stop_cluster

# Godot's editor must accept the stubs and the scripts.
cp -r "$top/sdk/examples/rpg" "$work/rpg"
cp -r "$game/rules/addons" "$work/rpg/rules"
for rules in "$work"/{mygame,my3d,sandbox,rpg}/rules; do
  import "$rules"
  cp "$here/test/load_all.gd" "$rules"
  errors='ERROR\|WARNING' run 60 "loaded: ok" --path "$rules" -s load_all.gd
done
