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

jobs:
  test:
    runs-on: ubuntu-latest
    env:
      LONG: ${{ github.event_name == 'schedule' || inputs.long == true }}
    timeout-minutes: ${{ (github.event_name == 'schedule' || inputs.long) && 360 || 60 }}
    # The tests need root rights, for networks and mounts of their own, and Debian's package of Chromium.
    container:
      image: node:26-bookworm
      options: --privileged --shm-size=1g
    steps:
      - uses: actions/checkout@v7
      # Some tests ask git about the checkout, which another user has made.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: both tiers
        if: env.LONG != 'true'
        run: .ci/run
      - name: long tests
        if: env.LONG == 'true'
        run: |
          npm ci
          npm run test:long
      - name: keep the times and failures
        if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v7
        with:
          name: test-results
          path: test-results/
