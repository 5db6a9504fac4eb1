# Builds the release of a tag such as v0.2.0, and publishes it if all tests pass. See deploy/docs/releases.md.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

concurrency:
  group: release-${{ github.ref }}

jobs:
  tests:
    uses: ./.github/workflows/tests.yml

  pre-release-tests:
    uses: ./.github/workflows/tests.yml
    with:
      suites: '["fresh", "reproducible", "compose", "postgres"]'

  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    container: debian:12
    steps:
      # Without git, the checkout action would download an archive. The workspace belongs to the host's user.
      - name: Install git
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends ca-certificates git
          git config --system safe.directory '*'

      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the release notes list the commits since the previous tag
          persist-credentials: false

      - name: Build the release
        run: deploy/release "${GITHUB_REF_NAME#v}" --out build/release-files

      - uses: actions/upload-artifact@v7
        with:
          name: release-files
          path: build/release-files
          if-no-files-found: error
          overwrite: true # when the job is run again

  # The only job that can write to the repository. It runs no code from the repository.
  publish:
    needs: [tests, pre-release-tests, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release-files

      - name: Publish the release
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
        run: |
          sha256sum --check SHA256SUMS
          version=${GITHUB_REF_NAME#v}
          gh release create "$GITHUB_REF_NAME" --verify-tag --title "Packhouse $version" \
            --notes-file "packhouse-$version-notes.md" ./*
