# Runs the suites of `tests/run all`, one job each, on amd64 and natively on arm64. The release and nightly workflows
# also call it with other suites, which run on amd64.
name: Tests

on:
  push:
    branches: ["**"]
  pull_request:
  workflow_call:
    inputs:
      suites:
        description: JSON list of suites; by default, those of `tests/run all`
        type: string

permissions:
  contents: read

concurrency:
  group: tests-${{ github.ref }}-${{ inputs.suites }}
  cancel-in-progress: true

jobs:
  suite:
    name: ${{ matrix.suite }} (${{ matrix.architecture }})
    strategy:
      fail-fast: false
      matrix:
        suite: ${{ fromJSON(inputs.suites || '["lint", "unit", "cluster", "extended", "faults", "clients", "chart", "fuzz", "asan", "trust", "power"]') }}
        architecture: ${{ fromJSON(inputs.suites && '["amd64"]' || '["amd64", "arm64"]') }}
        # These do not depend on the architecture, or need tools that are pinned for amd64.
        exclude:
          - { architecture: arm64, suite: lint }
          - { architecture: arm64, suite: chart }
          - { architecture: arm64, suite: clients }
          - { architecture: arm64, suite: trust }
    runs-on: ${{ matrix.architecture == 'arm64' && 'ubuntu-24.04-arm' || 'ubuntu-24.04' }}
    timeout-minutes: 100
    container:
      image: debian:12
      # --privileged, --cgroupns: the tests create namespaces and mounts, and start dockerd and systemd.
      # --init: an exited daemon must be reaped, or it still appears to be running.
      # --shm-size: PostgreSQL and Chromium need more than the default 64 MB.
      options: --privileged --cgroupns=host --init --shm-size=4g
      # Test data stays off the container's overlay file system, on which dockerd cannot mount another.
      volumes:
        - /tmp
        - /var/tmp
      env:
        LANG: C.UTF-8
        CCACHE_MAXSIZE: 300M
    steps:
      # Without git, the checkout action would download an archive. The workspace belongs to the host's user.
      - name: Install git
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends ca-certificates git
          git config --system safe.directory '*'

      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # upgrade tests and release notes need the history
          persist-credentials: false

      # tests/run installs GCC, CMake, Helm, actionlint and newer PostgreSQL versions with micromamba.
      - uses: mamba-org/setup-micromamba@f457c30a868e4760d3a6fcea5f25dc655b8edf39 # v3.2.1
        with:
          init-shell: none

      - uses: actions/cache@v6
        with:
          path: /root/.cache/ccache
          key: ccache-${{ matrix.suite }}-${{ matrix.architecture }}-${{ github.sha }}
          restore-keys: ccache-${{ matrix.suite }}-${{ matrix.architecture }}-

      # The step times out before the job does, so that the reports of a hung run are uploaded.
      - name: Run the suite
        timeout-minutes: 90
        env:
          SUITE: ${{ matrix.suite }}
        run: HOME=/root tests/run "$SUITE"

      - name: Upload reports and logs
        if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v7
        with:
          name: reports-${{ matrix.suite }}-${{ matrix.architecture }}
          path: build/reports
          if-no-files-found: ignore
          overwrite: true # when a job is run again
          retention-days: 14

  # The server needs Linux, so this job runs only commands that send no request.
  macos-client:
    if: ${{ !inputs.suites }}
    runs-on: macos-15
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false

      - name: Build and install the client
        run: |
          brew install cmake llvm pkgconf curl jansson libsodium libyaml jq
          CC=$(brew --prefix llvm)/bin/clang
          export CC
          cmake -B build -DPACKHOUSE_CLIENT_ONLY=ON -DPACKHOUSE_WERROR=ON -DCMAKE_PREFIX_PATH="$(brew --prefix curl)"
          cmake --build build && sudo cmake --install build

      - name: Run it
        run: |
          packhouse version --jq .version | grep '^[0-9]'
          packhouse export --schema | jq -e .properties
          test "$(docker-credential-packhouse list)" = '{}'
          packhouse completion zsh | zsh -n
          eval "$(packhouse completion bash)"
          COMP_LINE='packhouse quo' COMP_POINT=13 _packhouse
          test "${COMPREPLY[0]}" = quota
