# Builds the release of a tag such as v0.2.0, and publishes it if all tests pass. See deploy/docs/building.md.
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
      suites: '["large", "long_fuzz", "sanitized", "production", "fresh", "reproducible", "compose", "postgres", "gitea", "bucket", "samba", "tsan"]'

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

      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the release notes list the commits since the previous tag
          persist-credentials: false

      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          init-shell: none

      - name: Build the release
        run: deploy/release "${GITHUB_REF_NAME#v}" --out build/release-files

      - uses: actions/upload-artifact@v7
        with:
          name: release-files
          path: build/release-files
          if-no-files-found: error
          overwrite: true # when the job is run again

  # Tests the chart with the release's image. Its failure does not block the release. Tests that need access to the
  # node or further images are skipped; see tests/kubernetes/README.md.
  kubernetes:
    needs: build
    runs-on: ubuntu-24.04 # includes kind, kubectl, Helm and skopeo
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # for the charts of earlier releases
          persist-credentials: false

      - uses: actions/download-artifact@v8
        with:
          name: release-files
          path: build/release-files

      - name: Run the suite on kind
        run: |
          sudo apt-get update
          grep -h '^python3' deploy/packages/{clients,chart} | xargs sudo apt-get install --yes --no-install-recommends
          version=${GITHUB_REF_NAME#v}
          export KUBECONFIG=$RUNNER_TEMP/kubeconfig PACKHOUSE_SECOND_IMAGE=localhost/packhouse:second
          kind create cluster --wait 5m
          kubectl patch storageclass standard -p '{"allowVolumeExpansion": true}'
          skopeo copy --additional-tag "$PACKHOUSE_SECOND_IMAGE" \
            "oci-archive:build/release-files/packhouse-$version-image.tar" \
            "docker-archive:build/image.tar:localhost/packhouse:$version"
          kind load image-archive build/image.tar
          tests/kubernetes/run -k 'not test_scanner and not test_endurance'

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

  # The only job that receives the registry's password. It runs no code from the repository either.
  push:
    needs: publish
    if: vars.RELEASE_REGISTRY != ''
    runs-on: ubuntu-24.04 # includes skopeo and Helm
    timeout-minutes: 15
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release-files

      - name: Push the image and the chart
        shell: bash
        env:
          REGISTRY: ${{ vars.RELEASE_REGISTRY }}
          REGISTRY_USER: ${{ vars.RELEASE_REGISTRY_USER }}
          REGISTRY_PASSWORD: ${{ secrets.RELEASE_REGISTRY_PASSWORD }}
        run: |
          if ! [[ $REGISTRY =~ ^[a-z0-9.-]+(:[0-9]+)?(/[a-z0-9._-]+)+$ ]]; then
            echo "RELEASE_REGISTRY must be a host and a namespace in lower case, such as registry.example.org/acme" >&2
            exit 1
          fi
          : "${REGISTRY_USER:?set the variable RELEASE_REGISTRY_USER}"
          : "${REGISTRY_PASSWORD:?set the secret RELEASE_REGISTRY_PASSWORD}"
          sha256sum --check SHA256SUMS
          version=${GITHUB_REF_NAME#v}
          export REGISTRY_AUTH_FILE=$RUNNER_TEMP/auth.json HELM_REGISTRY_CONFIG=$RUNNER_TEMP/auth.json
          skopeo login --username "$REGISTRY_USER" --password-stdin "${REGISTRY%%/*}" <<<"$REGISTRY_PASSWORD"
          skopeo copy --all --preserve-digests --retry-times 3 \
            "oci-archive:packhouse-$version-image.tar" "docker://$REGISTRY/packhouse:$version"

          # The pushed chart installs the pushed image by default.
          tar -xzf "packhouse-$version-chart.tgz" -C "$RUNNER_TEMP"
          cd "$RUNNER_TEMP"
          sed -i "s|^  repository: localhost/packhouse.*|  repository: $REGISTRY/packhouse|" packhouse/values.yaml
          helm package packhouse
          helm push "packhouse-$version.tgz" "oci://$REGISTRY/charts"
