name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  # Unlike a plain .ci/run, these parts cover all rounds of the long tests, whatever .ci/round says.
  parts:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v4
      - id: list
        shell: bash
        run: |
          names=$(.ci/run --list | jq --compact-output --null-input --raw-input '[inputs]')
          echo "names=$names" >> "$GITHUB_OUTPUT"

  test:
    name: ${{ matrix.part }}
    needs: parts
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.names) }}
    runs-on: ubuntu-latest
    timeout-minutes: 90
    # .ci/run needs root, and Debian 12's packages of etcd and Chromium.
    container:
      image: node:26-bookworm
      # Tests create user, pid and network namespaces and mount small disks, which Docker forbids by default.
      options: --init --privileged
    steps:
      - uses: actions/checkout@v4
      - name: Let the installation tests clone the checkout
        run: git config --global --add safe.directory '*'
      - name: Install micromamba, with which .ci/run installs kube-apiserver
        uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          generate-run-shell: false
      # The tests of the course and of the manual's clients need Go, Python, a JDK and Maven too.
      - uses: actions/setup-go@v5
        with:
          go-version: "1.27"
          # The first job to end would save the cache, and only this one fills it.
          cache: ${{ matrix.part == 'conformance' }}
          cache-dependency-path: test/conformance/go.sum
      - uses: ./.github/actions/toolchains
      - name: Check that the container may create namespaces
        run: unshare --map-root-user --net --mount --pid --fork --mount-proc true
      - run: .ci/run "$PART"
        env:
          PART: ${{ matrix.part }}

  # The README's commands on other systems: the install from a tarball with the smoke test, npm start and npm test.
  systems:
    name: ${{ matrix.system }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - { system: macOS, runner: macos-latest }
          - { system: Windows, runner: windows-latest }
          - { system: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: npm start "--" --help
      - run: npm run test:smoke
      - run: npm test
        if: ${{ !cancelled() }}

  alpine:
    name: Alpine
    runs-on: ubuntu-latest
    timeout-minutes: 45
    container:
      image: node:26-alpine
      options: --init
    steps:
      - run: apk add --no-cache bash coreutils git
      - uses: actions/checkout@v4
      - name: Let the smoke test clone the checkout
        run: git config --global --add safe.directory '*'
      - run: npm start -- --help
      - run: npm run test:smoke
      - run: npm test
        if: ${{ !cancelled() }}
