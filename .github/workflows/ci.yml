name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    name: .ci/run ${{ matrix.arguments }}
    strategy:
      fail-fast: false
      matrix:
        # A change runs the first tier. A scheduled or manual run has one job for each part of long.
        arguments: >-
          ${{ fromJSON((github.event_name == 'push' || github.event_name == 'pull_request') && '[""]'
          || '["long simulations", "long releases", "long programs", "long platforms", "long rest"]') }}
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    # The steps install Debian's packages as root, and create namespaces and cgroups.
    container:
      image: golang:1.27-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the tests build earlier releases from the history
          persist-credentials: false
      - run: git config --global --add safe.directory '*'
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: actions/cache@v4
        with:
          path: |
            /go/pkg/mod
            ~/.cache/go-build
          key: go-${{ matrix.arguments }}-${{ hashFiles('go.sum', 'tools/go.sum', 'tools/release') }}
      - if: matrix.arguments != ''
        uses: mamba-org/setup-micromamba@v2 # installs Consul, Helm and Kubernetes for the steps that need them
        with:
          init-shell: none
      - run: .ci/run ${{ matrix.arguments }}

  # New advisories appear without any change here, so they must not fail a change.
  vuln:
    name: make vuln
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the modules for users require earlier commits of the root module
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true # the scan includes the standard library
      - run: make vuln

  systems:
    name: make test on ${{ matrix.runner }}
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        runner: [macos-latest, windows-latest]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    defaults:
      run:
        shell: bash # on Windows this is Git Bash, whose sh then runs the recipes of make
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          cache: false # Go would otherwise reuse the test results of an earlier night
      - if: runner.os == 'Windows'
        run: choco install make --yes --no-progress
      - run: make test
