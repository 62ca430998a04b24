# Runs every part of `.ci/run --all`, and a newcomer's commands on other platforms. Changes are gated on ci.yml only, so a failure here
# blocks nobody. The log of a failed simulation has the command that replays the seed.
name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - id: list
        run: echo "parts=$(.ci/run --parts | jq -Rnc '[inputs]')" >>"$GITHUB_OUTPUT"

  part:
    needs: list
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
    steps:
      - uses: actions/checkout@v7
        with:
          # The upgrade scenarios take the chart and the manifests of earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 20
          cache: npm
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 17
      - uses: actions/setup-go@v7
        with:
          go-version-file: tools/interop/judges/porcupine/go.mod
          cache: false
      - uses: mamba-org/setup-micromamba@v3
      - run: sudo apt-get update -q && sudo apt-get install -y -q --no-install-recommends debian-archive-keyring
      # Many scenarios create namespaces or install packages, which needs root.
      - run: sudo --preserve-env env PATH="$PATH" SEARCH_SECONDS=1800 .ci/run --part "$PART"
        env:
          PART: ${{ matrix.part }}

  platform:
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        runner: [macos-15, ubuntu-24.04-arm]
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 20
          cache: npm
      - run: .ci/start-twice
      - run: npm test
      - run: npm test -- --tier thorough
        if: ${{ !cancelled() }}
