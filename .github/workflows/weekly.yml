# The stages of `scripts/test --all`, each in its own job, and the advisories that have appeared since the last change.
name: Weekly

on:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      stages: ${{ steps.list.outputs.stages }}
    steps:
      - uses: actions/checkout@v6
      - id: list
        run: |
          stages=$(scripts/lib/stages --stages | jq -cnR '[inputs | split(" ")[0]]')
          echo "stages=$stages" >>"$GITHUB_OUTPUT"

  stage:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.list.outputs.stages) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container:
      image: rust:1.95.0-bookworm
      # The stage `installed` creates namespaces and mounts file systems.
      options: --init --privileged
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
      - uses: ./.github/actions/test-tools
      - run: scripts/test --all "$STAGE"
        env:
          STAGE: ${{ matrix.stage }}

  advisories:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    container: rust:1.95.0-bookworm
    steps:
      - uses: actions/checkout@v6
      - uses: ./.github/actions/test-tools
      - run: scripts/audit --advisories
