# Builds for Windows and macOS on Debian.
# shellcheck shell=bash

# Makes `cargo` build for Windows, and run what it builds under Wine. Everything is kept in target/desktops.
use_cross_compiler() {
  local tools
  need gcc-mingw-w64-x86-64-win32 wine wine64 python3
  rustup target add x86_64-pc-windows-gnu aarch64-apple-darwin
  tools=$PWD/target/desktops/tools
  export WINEPREFIX=$tools/wine WINEDEBUG=-all LC_ALL=C.UTF-8
  if [ ! -e "$tools/complete" ]; then
    rm -rf "$tools"
    mkdir -p "$tools"
    # With a later version, command lines would be read by a call that Wine 8 lacks.
    wine winecfg /v win8
    # Rust takes random numbers from a library that Wine 8 lacks. An older function does the same.
    printf '%s\n' '#include <windows.h>' '#include <ntsecapi.h>' \
      '__declspec(dllexport) BOOL WINAPI ProcessPrng(void *out, SIZE_T size) { return RtlGenRandom(out, size); }' \
      | x86_64-w64-mingw32-gcc -shared -x c - -o "$WINEPREFIX/drive_c/windows/system32/bcryptprimitives.dll"
    # Optimising would take longer than the tests. Equal settings let a game share what the workspace has built.
    install -D /dev/stdin "$tools/wrapper/cargo" <<WRAPPER
#!/bin/sh
exec '$(command -v cargo)' --config profile.dev.package.marchland-raft.opt-level=0 \\
  --config 'profile.dev.package."*".opt-level=0' --config 'profile.dev.package."*".debug-assertions=false' "\$@"
WRAPPER
    touch "$tools/complete"
  fi
  export PATH=$tools/wrapper:$PATH CARGO_TARGET_DIR=$PWD/target/desktops
  export CARGO_BUILD_TARGET=x86_64-pc-windows-gnu CARGO_TARGET_X86_64_PC_WINDOWS_GNU_RUNNER=wine
}

# There is no SDK to compile ring's C code with, so its build script is skipped.
check_for_macos() {
  local ring
  ring=$(cargo pkgid ring | sed 's/.*@//; y/./_/')
  cargo check --locked --target aarch64-apple-darwin -p marchland-server -p marchland-launcher -p meadow \
    --config "target.aarch64-apple-darwin.ring_core_${ring}_.rustc-link-lib=[]"
}
