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
          fetch-depth: 0  # The linters compare with earlier commits, and the tests build the last release.
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: tests/etcd/go.mod
          cache-dependency-path: tests/etcd/go.sum
      - name: Allow the namespaces in which tests imitate machines
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: .ci/run
        env:
          # The commit before the change. A first or forced push names none that this clone has, so all is checked.
          PAXLEDGER_LINTED: ${{ github.event.pull_request.base.sha || github.event.before }}
          PAXLEDGER_SINCE: ${{ github.event.pull_request.base.sha || github.event.before }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs
          path: build/log
