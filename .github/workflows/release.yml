# Builds and tests the files of a release, and for a tag attaches them to a draft release. It publishes nothing.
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
      image: node:26-bookworm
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
      - name: Write the software bills of materials
        run: |
          micromamba create --yes --prefix /opt/syft --channel conda-forge syft=1.44.0
          PATH="/opt/syft/bin:$PATH" scripts/release/sbom.sh release
          cd release && sha256sum -- *.spdx.json >> SHA256SUMS
      - uses: actions/upload-artifact@v4
        with:
          name: coterie-release
          path: release/
          if-no-files-found: error
          compression-level: 0

  # Only this job may write and sign, and it runs none of the project's code or dependencies.
  draft:
    if: github.ref_type == 'tag'
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: write
      id-token: write
      attestations: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: coterie-release
          path: release
      - id: provenance
        uses: actions/attest-build-provenance@v3
        with:
          subject-path: release/*
      - name: Attach the files to a draft release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
          TAG: ${{ github.ref_name }}
          PROVENANCE: ${{ steps.provenance.outputs.bundle-path }}
        run: |
          cp "$PROVENANCE" release/provenance.sigstore.json
          case "$(gh release view "$TAG" --json isDraft --jq .isDraft)" in
            true) gh release upload "$TAG" release/* --clobber ;;
            false) echo "$TAG is already published, so its files must not change" >&2; exit 1 ;;
            *) gh release create "$TAG" release/* --draft --verify-tag --title "Coterie $TAG" --notes "See CHANGELOG.md." ;;
          esac
