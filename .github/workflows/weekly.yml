name: Long tests

on:
  schedule:
    - cron: '17 3 * * 1'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  all:
    runs-on: ubuntu-latest
    # The long tests install Debian's packages. Ubuntu has Chromium only as a snap.
    container:
      image: golang:1.26-bookworm
      options: --init --cap-add SYS_PTRACE
    timeout-minutes: 300
    env:
      GOTOOLCHAIN: auto # the image forbids the Go that the race detector needs
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # some tests build earlier commits
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run test-all vulnerabilities
