# Builds for 64-bit ARM on Debian, and replays the stored logs under qemu-user.
# shellcheck shell=bash

# Exported, because each step runs in a new shell.
export ARM=aarch64-unknown-linux-gnu

# arm_cargo COMMAND ARGUMENT...: runs cargo for ARM. Everything is kept in target/arm.
arm_cargo() {
  local command=$1
  shift
  need gcc-aarch64-linux-gnu libc6-dev-arm64-cross
  rustup target add "$ARM"
  # Optimising would take longer than the replays.
  CARGO_TARGET_DIR=$PWD/target/arm CARGO_INCREMENTAL=0 \
    CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_LINKER=aarch64-linux-gnu-gcc \
    cargo "$command" --locked --target "$ARM" --config profile.dev.debug=false \
    --config 'profile.dev.package."*".opt-level=0' --config 'profile.dev.package."*".debug-assertions=false' \
    --config profile.dev.package.marchland-raft.opt-level=0 --config profile.dev.package.marchland-maps.opt-level=0 "$@"
}

# replay_stored_logs COMMAND...: replays the demo's stored clusters with this server. Fails if a hash differs.
replay_stored_logs() {
  local folder each name region summary
  need zstd
  folder=$(mktemp -d)
  # Each with its number of regions. The others have older behaviours, or rules that are not in the demo's server.
  for each in cluster-{v1:4,44cf2fd:6,placed:5,accounts:1,maintenance:1,mutes:1,0.2.0:3,swept:2} killed-0.2.0:2; do
    name=${each%:*}
    tar --extract --file "jepsen-style-tests/fixtures/$name.tar.zst" --directory "$folder"
    for region in $(seq "${each#*:}"); do
      summary=$("$@" replay --data "$folder/data/node-1" --region "$region" --summary) || return
      # A replay that compares nothing succeeds too.
      echo -n "$name, region $region: "
      grep -E 'hashes: [1-9][0-9]* of' <<<"$summary" || return
    done
    rm -rf "$folder/data"
  done
  rmdir "$folder"
}

# replay_stored_scripts EMULATOR... PROGRAM: compiles the stored games in GDScript, and replays their logs.
replay_stored_scripts() (
  need zstd
  folder=$(mktemp -d)
  trap 'rm -rf "$folder"' EXIT
  fixtures=$PWD/jepsen-style-tests/fixtures
  # Each with its number of regions.
  for each in cluster-{scripts:2,toolbox:1}; do
    name=${each%:*}
    mkdir "$folder/$name"
    tar --extract --file "$fixtures/$name.tar.zst" --directory "$folder/$name"
    cd "$folder/$name/data/game" || return
    "$@" build --out server.exe
    for region in $(seq "${each#*:}"); do
      "${@:1:$#-1}" ./server.exe replay --data ../node-1 --region "$region" --summary >summary
      echo -n "$name, region $region: "
      grep -E 'hashes: [1-9][0-9]* of' summary
    done
  done
)
