# Runs the steps of .ci/run and .ci/soak. A step is a function: `new-game` is `step_new_game`.
#
# Builds are kept between runs in MARCHLAND_CI_CACHE (default: ~/.cache/marchland-ci). The steps run on a copy of the
# work tree there, so you can keep editing meanwhile.
# shellcheck shell=bash

export CARGO_TERM_COLOR=never CARGO_INCREMENTAL=0
# A panic names its line even without debug information.
export CARGO_PROFILE_DEV_DEBUG=false CARGO_PROFILE_TEST_DEBUG=false

# Only there to end a step that hangs.
STEP_TIMEOUT=75m

enter_cache() {
  local cache=${MARCHLAND_CI_CACHE:-${XDG_CACHE_HOME:-${HOME:-/nowhere}/.cache}/marchland-ci} copy
  # The copy has no git history, so tests that need an earlier commit look here.
  export MARCHLAND_CHECKOUT=$PWD
  # If the cache is unusable or another run holds it, this run builds in the checkout.
  if mkdir -p "$cache" 2>/dev/null && exec {lock}>"$cache/lock" && flock --nonblock "$lock" \
    && copy=$(.ci/kept "$cache"); then
    cd "$copy" || exit 1
  fi
  echo "in $PWD"
}

# run_step NAME: runs the step in a new shell that stops at the first error, and records the result.
run_step() {
  local began=$SECONDS result=ok
  echo "=== $1"
  timeout --kill-after=20 $STEP_TIMEOUT bash -euo pipefail -c "$(declare -f); step_${1//-/_}" </dev/null &
  # timeout puts the step in a process group of its own, and passes a signal on to all of it.
  trap 'kill $!; exit 1' TERM
  wait $! || result="FAILED (exit code $?)"
  printf '%-20s %5d s  %s\n' "$1" $((SECONDS - began)) "$result" | tee -a "$logs/summary"
}

# once FUNCTION: calls it unless an earlier step of this run has. Lets each step build what it needs when it runs alone.
once() {
  [ ! -e "$logs/$1.done" ] || return 0
  "$1"
  touch "$logs/$1.done"
}

# run_lane NAME,NAME...: runs the steps one after the other.
run_lane() {
  local name
  trap 'jobs -p | xargs -r kill; exit 1' TERM
  for name in ${1//,/ }; do
    run_step "$name" > >(tee "$logs/$name") 2>&1 &
    wait $!
  done
}

# run_stage LANE...: runs the lanes at the same time. Their output is not interleaved.
run_stage() {
  local lane
  # A node's fsync can take half a second while the kernel writes back a compiler's output.
  sync
  for lane in "${@:2}" "$1"; do
    : >"$logs/$lane.lane"
    run_lane "$lane" >>"$logs/$lane.lane" 2>&1 &
  done
  tail --pid=$! --sleep-interval=0.2 --lines=+1 --follow "$logs/$1.lane" &
  wait
  for lane in "${@:2}"; do cat "$logs/$lane.lane"; done
}

# Lists the tests that a step ignored and no step ran, and the lines in which scripts reported a skip.
list_skipped() {
  local name found=()
  for name; do [ ! -e "$logs/$name" ] || found+=("$logs/$name"); done
  printf '\n=== skipped\n'
  awk '
    tolower($0) ~ /^skipped[: ]/ { print }
    /^test .* \.\.\. (ok|FAILED)/ { ran[$2] = 1 }
    /^test .* \.\.\. ignored/ { ignored[$2] = $0; sub(/.* \.\.\. ignored,? ?/, "", ignored[$2]) }
    END { for (test in ignored) if (!(test in ran)) print "test", test, ignored[test] }
  ' "${found[@]}" </dev/null | sort -u
}

# main ARGUMENT...: runs the named steps, or all of STAGES. A failed step does not stop the others.
main() {
  local names stage name commit
  read -ra names <<<"${STAGES[*]//,/ }"
  if [ "$*" = --list ]; then printf '%s\n' "${names[@]}"; return; fi
  for name; do
    if ! printf '%s\n' "${names[@]}" | grep -qxF -- "$name"; then
      echo "usage: $0 [--list | STEP...]; the steps are: ${names[*]}" >&2
      return 2
    fi
  done
  [ $# = 0 ] || STAGES=("$@")
  logs=$(mktemp -d)
  export logs
  trap 'rm -rf "$logs"' EXIT
  trap 'jobs -p | xargs -r kill; exit 130' INT TERM
  commit=$(git describe --always --dirty)
  enter_cache
  # shellcheck disable=SC2086
  for stage in "${STAGES[@]}"; do run_stage $stage; done

  list_skipped "${names[@]}"
  # Repeat the failures last, because some CI systems show only the end of a log.
  while read -r name; do
    printf '\n=== %s failed; to repeat it: %s %s\n' "$name" "$0" "$name"
    grep -aE -A 6 'FAILED|panicked|^error|VIOLATION| violated ' "$logs/$name" | cut -c 1-400 | head -n 60
    tail -n 20 "$logs/$name"
  done < <(awk '/FAILED/ { print $1 }' "$logs/summary")
  printf '\n%s\n%-20s %5d s  on %s\n' "$(cat "$logs/summary")" total $SECONDS "$commit"
  ! grep -q FAILED "$logs/summary"
}
