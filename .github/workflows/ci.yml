# The checks for every change. The release workflow runs them too.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    # Debian packages every program that the tests need. The runner's own MySQL would keep MariaDB from being installed.
    container:
      image: rust:1.95.0-bookworm
      # The tests that run the command as PID 1 create namespaces.
      options: --init --privileged
    steps:
      - uses: actions/checkout@v6
      - uses: ./.github/actions/test-tools
      - run: .ci/run
        env:
          ONCESINK_CI_SECONDS: 6600
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: test-log
          path: target/test.log
          if-no-files-found: ignore

  demo:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04-arm, macos-15]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
      - run: rustup toolchain install
      - run: scripts/demo

  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    container: rust:1.95.0-bookworm
    steps:
      - uses: actions/checkout@v6
      - uses: ./.github/actions/test-tools
      - run: scripts/audit --advisories
      - run: scripts/workflows
