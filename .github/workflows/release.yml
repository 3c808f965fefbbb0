name: Release

on:
  push:
    tags: ['v*']

permissions:
  contents: write # for the release
  id-token: write # for the attestation
  attestations: write

jobs:
  release:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: 1.26.x
          cache: false
      - run: make dist VERSION="$GITHUB_REF_NAME"
      - uses: actions/attest-build-provenance@v3
        with:
          subject-checksums: dist/SHA256SUMS
      - run: make upload VERSION="$GITHUB_REF_NAME"
        env:
          GH_TOKEN: ${{ github.token }}
