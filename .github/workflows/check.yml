name: tests # static checks, the gate, the package, and all tests but the exhaustive ones

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  stage:
    name: ${{ matrix.stage }}
    runs-on: ubuntu-24.04
    timeout-minutes: 40
    strategy:
      fail-fast: false
      matrix:
        stage: # those of .ci/run
          - static
          - core
          - packages
          - gate
          - integration
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-python@v6
        with:
          python-version: "3.11"
      - run: chmod o+x "$HOME" # some tests give up root, and must still read the checkout
      - run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0 # lets replicas have network namespaces
      - run: | # root installs the real systems
          export GATE_ARGS="--junit gate.xml --bench-json counts.json --markdown $GITHUB_STEP_SUMMARY"
          sudo -E env "PATH=$PATH" .ci/run ${{ matrix.stage }}
      - uses: actions/upload-artifact@v7
        if: always() && matrix.stage == 'gate'
        with:
          name: message-complexity
          path: |
            gate.xml
            counts.json
