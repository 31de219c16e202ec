# shellcheck shell=bash
# Helpers for `run` and its parts. They use its variables $godot, $marchland, $port and $work.
up='' web_server=''
finish() {
  local code=$?
  [ -z "$web_server" ] || kill "$web_server" 2>/dev/null || true
  if [ -n "$up" ]; then
    [ $code = 0 ] || tail -n 15 "$work/up.log" "$work"/data/node-*/node.log || true
    kill -TERM "$up" 2>/dev/null && wait "$up" || true
  fi
  rm -rf "$work"
}
trap finish EXIT

# run SECONDS TEXT ARGUMENT...: Godot must print TEXT and no script error, or no line that matches $errors if that is
# set. The timeout is needed because Godot keeps running after a script error.
run() {
  local seconds=$1 said=$2 output code=0
  shift 2
  output=$(timeout --kill-after=5 "$seconds" "$godot" --headless "$@" 2>&1) || code=$?
  sed '/^Godot Engine v/d; /^$/d' <<<"$output"
  if [ $code != 0 ] || ! grep -q "$said" <<<"$output" || grep -q "${errors:-SCRIPT ERROR}" <<<"$output"; then
    echo "godot $*: exit code $code, expected no ${errors:-SCRIPT ERROR}, and the output: $said"
    return 1
  fi
}

# Godot learns the names of a project's classes by an import.
import() {
  run 120 "" --path "$1" --import >"$work/import.log" || { cat "$work/import.log"; exit 1; }
}

# start_cluster OPTION...: starts a new world, whose ready file is $work/ready.json.
start_cluster() {
  rm -rf "$work/data" "$work/ready.json"
  "$marchland" up "$@" --data "$work/data" --ready-file "$work/ready.json" --base-port "$port" >"$work/up.log" 2>&1 &
  up=$!
  for _ in $(seq 300); do [ -s "$work/ready.json" ] && return; sleep 0.2; done
  tail -n 40 "$work/up.log"
  echo "the cluster did not start"
  exit 1
}

stop_cluster() {
  kill -TERM "$up"
  wait "$up" || { echo "up did not stop cleanly"; exit 1; }
  up=
}
