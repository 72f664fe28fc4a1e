# Runs both tiers of the tests on each push and pull request, and the long ones each night.
name: test
on:
  push:
    branches: ["**"]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
    inputs:
      long:
        description: Run the long tests, as at night
        type: boolean

permissions:
  contents: read

# A newer commit of a branch or pull request ends the run of the one before.
concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.ref != 'refs/heads/main' }}

# These machines have the time to replay all known bugs, and not only those whose files have changed.
env:
  KVORUM_TEST_ALL_BUGS: "1"

jobs:
  test:
    if: github.event_name != 'schedule' && !inputs.long
    name: ${{ matrix.command }}
    # Together these are `.ci/run`.
    strategy:
      fail-fast: false
      matrix:
        command:
          - npm test
          - npm run test:more -- --shard=1/4
          - npm run test:more -- --shard=2/4
          - npm run test:more -- --shard=3/4
          - npm run test:more -- --shard=4/4
    runs-on: ubuntu-latest
    timeout-minutes: 45
    # The tests need root rights, for networks and mounts of their own, and Debian's package of Chromium.
    container:
      image: node:26-bookworm
      options: --privileged --shm-size=1g
    steps:
      - uses: actions/checkout@v7
      # Some tests ask git about the checkout, which another user has made.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: npm ci
      - run: ${{ matrix.command }}
      - name: keep the times and failures
        if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v7
        with:
          name: test-results-${{ strategy.job-index }}
          path: test-results/

  long:
    if: github.event_name == 'schedule' || inputs.long
    runs-on: ubuntu-latest
    timeout-minutes: 360
    container:
      image: node:26-bookworm
      options: --privileged --shm-size=1g
    steps:
      - uses: actions/checkout@v7
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: npm ci
      - run: npm run test:long
      - name: keep the times and failures
        if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v7
        with:
          name: test-results
          path: test-results/
