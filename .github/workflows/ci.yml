name: CI

on:
  push:
    branches: [main]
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
