# Builds and tests the files of a release, and keeps them with the run. It publishes nothing.
name: Release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    container:
      image: node:20-bookworm
      # mmdebstrap and the tests mount file systems and create namespaces, which Docker forbids by default.
      options: --init --privileged
    steps:
      - uses: actions/checkout@v4
      - name: Check that the tag names the package's version
        if: github.ref_type == 'tag'
        run: |
          expected="v$(node -p "require('./package.json').version")"
          if [ "$GITHUB_REF_NAME" != "$expected" ]; then
            echo "the tag must be $expected (got $GITHUB_REF_NAME)" >&2
            exit 1
          fi
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          generate-run-shell: false
      - name: Install the same tools as CI
        run: .ci/run --install-only
      - run: npm run release
      - name: Test these files
        run: npm test -- test/release/release.long.test.ts
        env:
          RELEASE_DIRECTORY: release
      - uses: actions/upload-artifact@v4
        with:
          name: coterie-release
          path: release/
          if-no-files-found: error
          compression-level: 0
