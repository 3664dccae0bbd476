name: nightly # all that check.yml leaves out

on:
  schedule:
    - cron: "0 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  area:
    name: ${{ matrix.area }}
    runs-on: ubuntu-24.04
    timeout-minutes: 30 # the tests of an area should need at most 20
    strategy:
      fail-fast: false
      matrix:
        area: # those of tests/helpers/nightly.py
          - browser
          - compare
          - conformance
          - engines
          - explorer
          - known_bugs
          - manual
          - newcomer
          - regress
          - report
          - runs
          - services_clusters
          - services_locks
          - services_try
          - services_verdicts
          - timelines
          - tools
          - verdicts
          - verify
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-python@v6
        with:
          python-version: "3.11"
      - run: sudo .ci/install-programs ceph-mon openvswitch-switch texlive-latex-recommended
      # The real API server and kube-scheduler
      - run: |
          "$CONDA/bin/conda" create --yes --prefix "$RUNNER_TEMP/kubernetes" --override-channels --channel conda-forge kubernetes-server
      - run: chmod o+x "$HOME" # some tests give up root, and must still read the checkout
      - run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0 # lets replicas have network namespaces
      - run: make setup-all PYTHON=python
      # Some tests need root, and with --complete a skipped test fails
      - run: sudo -E env "PATH=$PATH:$RUNNER_TEMP/kubernetes/bin" make test-nightly AREA=${{ matrix.area }} TESTS=--complete

  perf:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-python@v6
        with:
          python-version: "3.11"
      - run: make test-perf PYTHON=python TESTS=--complete
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: perf
          path: build/perf.json

  raft-libraries:
    runs-on: ubuntu-24.04
    container: debian:12 # the adapters are written for its versions of the libraries
    timeout-minutes: 30
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates gcc libc6-dev make python3-venv
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version: "1.25"
          cache: false
      - run: make setup && .venv/bin/pip install --constraint .venv/constraints.txt pysyncobj
      - run: make test-nightly AREA=raft_libraries TESTS=--complete

  bare-machine:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - run: sudo apt-get update && sudo apt-get install -y debian-archive-keyring debootstrap
      - run: sudo .ci/bare-machine make bench-quick test-all

  wine:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-python@v6
        with:
          python-version: "3.11"
      - run: sudo apt-get update && sudo apt-get install -y --no-install-recommends iproute2 wine wine64
      - run: |
          "$CONDA/bin/conda" create --yes --prefix "$RUNNER_TEMP/mamba" --override-channels --channel conda-forge micromamba
      - run: sudo -E env "PATH=$PATH:$RUNNER_TEMP/mamba/bin" make test-windows PYTHON=python
