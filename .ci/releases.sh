# Builds the servers of earlier releases from the repository's history, and keeps them in target/releases.
# shellcheck shell=bash

released_binary() {
  echo "$PWD/target/releases/$1/marchland"
}

# build_release COMMIT
build_release() {
  local binary folder
  binary=$(released_binary "$1")
  folder=$(dirname "$binary")
  [ ! -x "$binary" ] || return 0
  if ! git -C "$MARCHLAND_CHECKOUT" cat-file -e "$1^{commit}"; then
    echo "this checkout does not have commit $1; fetch the full history with git fetch --unshallow"
    return 1
  fi
  mkdir -p "$folder/source"
  git -C "$MARCHLAND_CHECKOUT" archive "$1" | tar --extract --directory "$folder/source"
  (cd "$folder/source" && CARGO_TARGET_DIR=target cargo build --release --locked --bin marchland)
  mv "$folder/source/target/release/marchland" "$binary"
  rm -rf "$folder/source"
}
