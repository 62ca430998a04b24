name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  checks:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          # The house rules read the subjects of commits, and must tell a merge from other commits.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          # The oldest version that the README allows. The setup installs the one on which the project runs.
          node-version: 20
          cache: npm
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 17
      # The runner has Chromium, Maven and Python. Its user is not root, so the tests cannot install packages themselves.
      - run: sudo apt-get update -q && sudo apt-get install -y -q --no-install-recommends kcat
      - run: .ci/run
