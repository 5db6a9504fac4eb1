# Runs what is too slow for every push: the suites of `tests/run release`, and the chart's tests on kind.
name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  release-tests:
    uses: ./.github/workflows/tests.yml
    with:
      suites: '["large", "long_fuzz", "sanitized", "production", "fresh", "reproducible", "compose", "postgres", "gitea", "bucket", "samba", "tsan"]'

  kubernetes:
    runs-on: ubuntu-24.04 # includes Docker, kind, kubectl and Helm
    timeout-minutes: 180
    env:
      KUBECONFIG: ${{ github.workspace }}/build/kubeconfig
      PACKHOUSE_SECOND_IMAGE: localhost/packhouse:second
      PACKHOUSE_RELEASED_IMAGE: localhost/packhouse:released
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the upgrade tests need the previous release
          persist-credentials: false

      - uses: mamba-org/setup-micromamba@f457c30a868e4760d3a6fcea5f25dc655b8edf39 # v3.2.1
        with:
          init-shell: none

      - name: Install the test tools and extract the previous release
        run: |
          sudo apt-get update
          sudo apt-get install --yes python3-cryptography python3-pytest python3-requests python3-yaml
          mkdir -p build/images build/previous
          deploy/scanner/get-tools build/scanner-tools
          PYTHONPATH=tests /usr/bin/python3 -B -c \
            'from harness import releases; releases.extract(releases.PREVIOUS, "build/previous")'

      - name: Build the images on Debian
        run: |
          docker run --rm --volume "$PWD:/src" --volume "$(command -v micromamba):/usr/local/bin/micromamba" \
            --workdir /src debian:12 sh -ec "
            apt-get update && apt-get install --yes ca-certificates
            deploy/image --output build/images/current.tar
            deploy/image --no-build --name $PACKHOUSE_SECOND_IMAGE --output build/images/second.tar
            deploy/image --scanner --scanner-tools build/scanner-tools --output build/images/scanner.tar
            build/previous/deploy/image --name $PACKHOUSE_RELEASED_IMAGE --output build/images/released.tar"

      - name: Create the cluster
        run: |
          kind create cluster --wait 5m
          kubectl patch storageclass standard --patch '{"allowVolumeExpansion": true}'
          for image in build/images/*.tar; do kind load image-archive "$image"; done

      # `tests/run kubernetes` would first install Debian packages.
      - name: Run the suite
        timeout-minutes: 150
        run: tests/kubernetes/run --junitxml="$PWD/build/reports/kubernetes.xml"

      - name: Collect the cluster's logs
        if: failure()
        run: kind export logs build/reports/kind

      - name: Upload reports and logs
        if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v7
        with:
          name: reports-kubernetes
          path: build/reports
          if-no-files-found: ignore
          overwrite: true # when the job is run again
          retention-days: 14
