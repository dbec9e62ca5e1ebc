name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0  # The tests build the last release from the history.
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: tests/etcd/go.mod
          cache-dependency-path: tests/etcd/go.sum
      - name: Allow the namespaces in which tests imitate machines
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: .ci/run
        env:
          PAXLEDGER_SINCE: ${{ github.event.pull_request.base.sha || github.event.before }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs
          path: build/log
