name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

env:
  # Fail instead of skipping the deployment tests or the test of the old addon.
  MARCHLAND_CI_STRICT: "1"

jobs:
  run:
    runs-on: ubuntu-latest
    # The scripts install Debian packages.
    container:
      image: rust:1.95-trixie
      # For the network namespaces of the deployment tests.
      options: --privileged
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          # The Godot tests take the addon's first release from the history.
          fetch-depth: 0
      # The checkout belongs to another user, and the action's own exception ends with its step.
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: rustup component add clippy rustfmt
      - run: .ci/run

  desktops:
    strategy:
      fail-fast: false
      matrix:
        system: [ubuntu-latest, windows-latest, macos-latest]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 120
    env:
      RUSTUP_TOOLCHAIN: "1.95"
      # Players need not have the Visual C++ runtime.
      CARGO_TARGET_X86_64_PC_WINDOWS_MSVC_RUSTFLAGS: -C target-feature=+crt-static
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v4
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - run: cargo test --locked -p marchland-os --features signals
      - run: cargo build --locked -p marchland-server -p marchland-launcher
      - run: python3 deploy/test/desktop.py target/debug
      - if: github.ref_type == 'tag'
        run: |
          # Static on Linux, so that the binaries do not need the runner's version of glibc.
          static=$([ "$RUNNER_OS" != Linux ] || echo -Ctarget-feature=+crt-static)
          cargo rustc --locked --profile dist -p marchland-server --bin marchland -- $static
          cargo rustc --locked --profile dist -p marchland-launcher --bin marchland-launcher -- $static
          python3 packaging/notices marchland-server >marchland-notices.txt
          python3 packaging/notices marchland-launcher >marchland-launcher-notices.txt
          suffix=$([ "$RUNNER_OS" != Windows ] || echo .exe)
          tar -czf marchland.tar.gz LICENSE marchland{,-launcher}-notices.txt \
            -C target/dist "marchland$suffix" "marchland-launcher$suffix"
      - if: github.ref_type == 'tag'
        uses: actions/upload-artifact@v4
        with:
          name: marchland-${{ github.ref_name }}-${{ runner.os }}-${{ runner.arch }}
          path: marchland.tar.gz

  soak:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    container:
      image: rust:1.95-trixie
      # For network namespaces and loop devices.
      options: --privileged
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: rustup component add clippy rustfmt
      - run: .ci/soak
