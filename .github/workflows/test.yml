# Only calls the test commands, which install what they need. CONTRIBUTING.md describes them.
name: Test

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    if: github.event_name != 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: npm test

  system:
    if: github.event_name != 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: sudo env "PATH=$PATH" npm run test:system

  long:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    # The tests that boot Debian 13 need a runner whose apt has a source of Debian packages.
    runs-on: ${{ vars.LONG_TEST_RUNNER || 'ubuntu-24.04' }}
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
          # The upgrade tests build the previous release.
          fetch-depth: 0
      - run: sudo env "PATH=$PATH" npm run test:long
