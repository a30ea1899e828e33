# Runs new seeds, and the whole matrices of the tests of which CI runs a sample. `npm run hunt -- --list` prints their files.
name: Hunt

on:
  workflow_dispatch:

permissions:
  contents: read

jobs:
  hunt:
    runs-on: ubuntu-latest
    timeout-minutes: 330
    container:
      image: node:26-bookworm
      # Tests create namespaces, which Docker forbids by default.
      options: --init --privileged
    steps:
      - uses: actions/checkout@v4
      - name: Let the benchmarks read the checkout's commits
        run: git config --global --add safe.directory '*'
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          generate-run-shell: false
      - uses: actions/setup-go@v5
        with:
          go-version: "1.27"
          cache-dependency-path: test/conformance/go.sum
      - uses: ./.github/actions/toolchains
      - name: Install the same tools as CI
        run: .ci/run --install-only
      - run: npm run hunt
      - run: npm run conformance
        if: ${{ !cancelled() }}
