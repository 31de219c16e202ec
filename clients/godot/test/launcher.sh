# shellcheck shell=bash
# A part of `run`: publishes the demo on a local web server, and has both launchers install, update and start it.
echo "--- accounts and launchers"
run 120 "updates: ok" --path "$work/project" -s test/updates.gd -- "$marchland" "$work/updates"
game=$work/launched/game site=$work/launched/site url=http://127.0.0.1:$((port + 400))
mkdir -p "$game/data" "$site"
run 60 "" --path "$work/project" --export-pack Web "$game/demo.pck" >"$work/export.log"
: >"$game/data/empty"
# It ends, successfully, once the demo says that it is in the world.
cat >"$game/start" <<SCRIPT
#!/usr/bin/env bash
exec 3< <(exec timeout 60 stdbuf -oL "$godot" --headless --main-pack "\$(dirname "\$0")/demo.pck" -- "\$@")
trap 'kill \$!; wait \$!' EXIT
grep -m 1 '^Entered as' <&3
SCRIPT
publish() {
  "$marchland" manifest "$game" --out "$site/$1" --start start -- "--server=http://127.0.0.1:$((port + 201))"
}
publish first
echo news >"$game/data/news"
for name in second tampered escaping; do publish $name; done
echo evil >"$site/tampered/files/$(sha256sum <"$game/data/news" | cut -c 1-64)"
sed -i 's|"data/news"|"../../../news"|' "$site/escaping/manifest.json"
timeout 600 python3 -m http.server --bind 127.0.0.1 --directory "$site" $((port + 400)) >/dev/null 2>&1 &
web_server=$!
until (: <"/dev/tcp/127.0.0.1/$((port + 400))") 2>/dev/null; do kill -0 $web_server && sleep 0.1; done

run 240 "lobby: ok" --path "$work/project" -s test/lobby.gd -- "$work/ready.json" "$marchland" "$url" "$work/launched/a"
echo "a long password" | "$marchland" launcher --edge "ws://127.0.0.1:$((port + 301))" --username gödel \
  --character jona --manifest "$url/second/manifest.json" --dir "$work/launched/b"
kill $web_server
web_server=
