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
      - uses: actions/setup-python@v5
        with:
          python-version: "3.15"
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: "25"
      - uses: stCarolas/setup-maven@v5
        with:
          maven-version: "3.10.3"
      - name: Install GCC 16
        run: |
          micromamba create -y -q -p /opt/gcc --override-channels -c conda-forge gcc=16
          echo /opt/gcc/bin >> "$GITHUB_PATH"
      - name: Install the same tools as CI
        run: .ci/run --install-only
      - run: npm run hunt
      - run: npm run conformance
        if: ${{ !cancelled() }}
