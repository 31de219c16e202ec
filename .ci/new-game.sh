# The step of .ci/soak that creates games in Rust and plays them. It needs only development builds.
# shellcheck shell=bash

# Creates a game in a temporary folder, enters it, and builds it without the demo game.
build_new_game() {
  built=$PWD/target
  cargo test --workspace --locked --no-run
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  # With a copy of the sources, each game would compile the engine again.
  "$built/debug/marchland-under-test" new "$work/mygame" --sources "$built/.."
  cd "$work/mygame" || return
  cargo tree --edges normal,dev --prefix none >dependencies.txt
  grep '^marchland-server ' dependencies.txt
  if grep '^frontier ' dependencies.txt; then return 1; fi
  # Optimising the engine would take longer than the tests of the game. `first-game` keeps the profile.
  # With the workspace's settings, the game also shares its compiled dependencies.
  {
    sed -n '/^\[profile.dev]/,/^\[profile.release]/ { /^marchland/d; p }' "$built/../Cargo.toml"
    printf '[profile.dev.package."*"]\nopt-level = 0\ndebug-assertions = true\n'
  } | install -D -m 644 /dev/stdin "$work/.cargo/config.toml"
  sed -i 's/bot.stop();/& println!("at a well");/' src/drill.rs
  CARGO_TARGET_DIR=$built cargo build
}

# A new game's own bots play it during a publish, and its drill finds a broken invariant.
step_new_game() {
  build_new_game
  "$built/debug/mygame" up --help >help.txt
  if grep -e --animals help.txt; then return 1; fi
  if "$built/debug/mygame" up --animals 3 --nodes 2 2>refusal.txt; then return 1; fi
  grep -e '--animals has no effect' refusal.txt
  CARGO_TARGET_DIR=$built "$built/../sdk/tests/misuse/check"
  with_cluster "$built/debug/mygame" 11500 5 publish_among_bots
  export CARGO_TARGET_DIR=$built
  "$built/debug/marchland-under-test" drill --seconds 1 --bots 6 --recover-within 60
  sed -i 's/gold += 1;/gold += 1000;/' src/well.rs
  if "$built/debug/marchland-under-test" drill --seconds 1 --bots 6 --recover-within 60 >drill.txt; then return 1; fi
  grep 'wells never overflow.: a well holds' drill.txt
  grep 'gold balances: [1-9]' drill.txt
  "$built/debug/marchland-under-test" new "$work/my3d" --3d --sources "$built/.."
  cd "$work/my3d" || return
  "$built/debug/marchland-under-test" drill --seconds 1 --bots 6 --recover-within 60
}

publish_among_bots() {
  eventually bots_have_joined || return
  sed -i 's/,Gold,/,Coins,/' content/assets.csv
  "$built/debug/marchland-under-test" publish --ready-file "$READY_FILE" --yes >published.txt || return
  grep 'name: Gold -> Coins' published.txt && grep '^published rules' published.txt
}

bots_have_joined() {
  grep -m 1 ', 5 players,' "$UP_LOG" && grep -m 1 'at a well' "$UP_LOG"
}
