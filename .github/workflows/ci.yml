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
  # Fail instead of skipping the deployment tests or the test of the released addon.
  MARCHLAND_CI_STRICT: "1"

jobs:
  run:
    runs-on: ubuntu-latest
    # The scripts install Debian packages.
    container:
      image: rust:1.100-trixie
      # For the network namespaces of the deployment tests.
      options: --privileged
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
        with:
          # The Godot tests take the addon's first release from the history.
          fetch-depth: 0
      # The checkout belongs to another user, and the action's own exception ends with its step.
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: rustup component add clippy rustfmt
      - run: .ci/run

  desktops:
    strategy:
      fail-fast: false
      matrix:
        system: [ubuntu-latest, ubuntu-24.04-arm, windows-latest, macos-latest]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 120
    env:
      RUSTUP_TOOLCHAIN: "1.100"
      # Players need not have the Visual C++ runtime.
      CARGO_TARGET_X86_64_PC_WINDOWS_MSVC_RUSTFLAGS: -C target-feature=+crt-static
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v6
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - run: cargo test --locked -p marchland-os --features signals
      - run: cargo build --locked -p marchland-server -p marchland-launcher
      - run: python3 deploy/test/desktop.py target/debug
      - if: github.ref_type == 'tag' && runner.os == 'Linux'
        run: deploy/packaging/build
      - if: github.ref_type == 'tag' && runner.os != 'Linux'
        run: |
          cargo build --locked --profile dist -p marchland-server --bin marchland
          cargo build --locked --profile dist -p marchland-launcher --bin marchland-launcher
          python3 deploy/packaging/notices marchland-server >marchland-notices.txt
          python3 deploy/packaging/notices marchland-launcher >marchland-launcher-notices.txt
          suffix=$([ "$RUNNER_OS" != Windows ] || echo .exe)
          system=$(echo "$RUNNER_OS-$(uname -m)" | tr '[:upper:]' '[:lower:]')
          mkdir target/packages
          tar -czf "target/packages/marchland-${GITHUB_REF_NAME#v}-$system.tar.gz" \
            LICENSE marchland{,-launcher}-notices.txt -C target/dist "marchland$suffix" "marchland-launcher$suffix"
      - if: github.ref_type == 'tag'
        uses: actions/upload-artifact@v6
        with:
          name: marchland-${{ github.ref_name }}-${{ runner.os }}-${{ runner.arch }}
          path: target/packages/marchland*
          if-no-files-found: error

  release:
    if: github.event_name == 'push' && github.ref_type == 'tag'
    needs: [run, desktops]
    runs-on: ubuntu-latest
    timeout-minutes: 20
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v6
      - uses: actions/download-artifact@v7
        with:
          path: target/packages
          merge-multiple: true
      - run: deploy/packaging/release "$GITHUB_REF_NAME" target/packages >notes.md
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file notes.md target/packages/*
        env:
          GH_TOKEN: ${{ github.token }}

  soak:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    # The whole soak takes longer than a job may run.
    strategy:
      fail-fast: false
      matrix:
        part: [1, 2, 3, 4, 5, 6]
    runs-on: ubuntu-latest
    container:
      image: rust:1.100-trixie
      # For network namespaces and loop devices.
      options: --privileged
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: rustup component add clippy rustfmt
      - run: .ci/soak --list | sed -n '${{ matrix.part }}~${{ strategy.job-total }}p' | xargs .ci/soak
