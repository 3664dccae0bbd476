name: lock libraries # each month, in their newest versions: has split brain or failover time changed?

on:
  schedule:
    - cron: "0 3 1 * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  measure:
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-python@v6
        with:
          python-version: "3.11"
      - run: sudo .ci/install-programs
      # The real API server and kube-scheduler
      - run: |
          "$CONDA/bin/conda" create --yes --prefix "$RUNNER_TEMP/kubernetes" --override-channels --channel conda-forge kubernetes-server
          echo "$RUNNER_TEMP/kubernetes/bin" >> "$GITHUB_PATH"
      - run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0 # lets replicas have network namespaces
      - run: cp -r results/studies/libraries before && make study NAME=libraries ARGS=--complete PYTHON=python
      - run: .venv/bin/election-bench compare before results/studies/libraries --markdown | tee -a "$GITHUB_STEP_SUMMARY"
        shell: bash # sets pipefail, so that the exit code is that of compare
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: libraries
          path: results/studies/libraries
