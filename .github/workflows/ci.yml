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
