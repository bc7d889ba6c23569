# Only calls the test commands, which CONTRIBUTING.md describes.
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
      - uses: actions/setup-node@v6
        with: { node-version: 26 }
      - run: npm test

  system:
    if: github.event_name != 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with: { node-version: 26 }
      - run: sudo env "PATH=$PATH" npm run test:system

  long:
    # A hosted runner lacks what these tests need. docs/internals/releasing.md describes the runner.
    if: vars.LONG_TEST_RUNNER != '' && (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch')
    runs-on: ${{ vars.LONG_TEST_RUNNER }}
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
          # The upgrade tests build the previous release.
          fetch-depth: 0
      - run: sudo env "PATH=$PATH" npm run test:long
