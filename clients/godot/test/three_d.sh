# shellcheck shell=bash
# Part of `run`, after tutorial.sh: follows docs/three-d.md, in a world that replaces the running one.
echo "--- docs/three-d.md"
page=$work/page-3d
new_project
write_files "" three-d.md
import "$page"
read -ra command < <(sed -n 's/^godot --headless //p' "$top/docs/three-d.md")
errors='ERROR\|Warning' run 60 "^Exported yard.level" --path "$page" "${command[@]}"
stop_cluster
start_cluster --nodes 1 --map "$page/yard.level"
errors=ERROR run 120 "two players: ok" --path "$page" --max-fps 60 -s "$here/test/three_d_player.gd"
