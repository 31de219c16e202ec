# Builds the server of the previous release from the repository's history, and keeps it in target/releases.
# shellcheck shell=bash

# Release 0.2.0. Exported, because each step runs in a new shell.
export RELEASE=ed9004f

released_binary() {
  echo "$PWD/target/releases/$RELEASE/marchland"
}

build_release() {
  local binary folder
  binary=$(released_binary)
  folder=$(dirname "$binary")
  [ ! -x "$binary" ] || return 0
  if ! git -C "$MARCHLAND_CHECKOUT" cat-file -e "$RELEASE^{commit}"; then
    echo "this checkout does not have commit $RELEASE; fetch the full history with git fetch --unshallow"
    return 1
  fi
  mkdir -p "$folder/source"
  git -C "$MARCHLAND_CHECKOUT" archive "$RELEASE" | tar --extract --directory "$folder/source"
  (cd "$folder/source" && CARGO_TARGET_DIR=target cargo build --release --locked --bin marchland)
  mv "$folder/source/target/release/marchland" "$binary"
  rm -rf "$folder/source"
}
