# Runs .ci/nightly. That takes longer than a hosted runner may, and its tests need the servers of Debian 12. So it needs a runner of the
# repository's own: a Debian 12 on which it runs as root and has Rust.
name: nightly
on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:
permissions:
  contents: read
concurrency: nightly
jobs:
  nightly:
    runs-on: [self-hosted, linux]
    timeout-minutes: 1400
    steps:
      - uses: actions/checkout@v4
        with:
          # The check of compatibility needs the last release, and the track record the runs of earlier nights.
          fetch-depth: 0
          clean: false
      - run: .ci/nightly
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: track-record
          path: docs/reference/track-record.*
