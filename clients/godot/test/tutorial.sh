# shellcheck shell=bash
# Part of `run`: follows docs/godot.md in the running cluster, after the demo was played, and then with TLS.
echo "--- docs/godot.md"
page=$work/page

# write_files PREFIX [PAGE]: saves each code block of the page that follows a line like PREFIX`main.gd`:
write_files() {
  awk -v folder="$page" -v prefix="$1" '
    $0 ~ "^" prefix "`[a-z_]+\\.[a-z]+`:$" { split($0, parts, "`"); name = parts[2]; next }
    /^```/ { if (inside) { inside = 0; name = "" } else if (name != "") inside = 1; next }
    inside { print > (folder "/" name) }' "$top/docs/${2:-godot.md}"
  # The page has the ports of a cluster that was started without --base-port.
  sed -i "s/:7201/:$((port + 201))/g; s/:7301/:$((port + 301))/g" "$page"/*.gd "$page"/*.tscn
}

new_project() {
  mkdir -p "$page/addons"
  cp -r "$here/addons/marchland" "$page/addons"
  cp "$here/demo/frontier.gd" "$page"
  printf 'config_version=5\n\n[application]\n\nrun/main_scene="res://main.tscn"\n' >"$page/project.godot"
  write_files ""
}

new_project
import "$page"
play() { errors=ERROR run 60 "$@" --max-fps 60 --quit-after 600; }
play "Gathering: " --path "$page"

echo "--- with an autoload"
write_files "In "
printf '\n[autoload]\n\nNetwork="*res://network.gd"\n' >>"$page/project.godot"
import "$page"
play "Guest.* is in aurora" --path "$page"

# In a world of one region, so that both start in the same village.
echo "--- two players of an exported game, with a private authority"
stop_cluster
start_cluster --nodes 1 --tls
new_project
cp "$work/data/authority.pem" "$page/authority.crt"
grep -B1 'tls_options' "$top/docs/godot.md" | sed 's/^/\t/' >"$work/authority.gd"
sed -i "/^func _ready/r $work/authority.gd" "$page/main.gd"
sed -i 's/"ws:/"wss:/' "$page/main.tscn"
printf '%s\n' '[preset.0]' 'name="Game"' 'platform="Linux"' 'runnable=true' 'export_filter="all_resources"' \
  'include_filter=""' 'exclude_filter=""' '[preset.0.options]' 'binary_format/architecture="x86_64"' \
  >"$page/export_presets.cfg"
run 120 "" --path "$page" --export-pack Game "$work/game.pck" >"$work/export.log"
(cd "$work" && play "sees Guest" --main-pack game.pck) &
second=$!
(cd "$work" && play "sees Guest" --main-pack game.pck)
wait $second
