# Runs the parts of .ci/nightly side by side, on two shared builds. "Re-run failed jobs" repeats only the parts that have failed.
name: nightly
on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:
permissions:
  contents: read
concurrency: nightly
defaults:
  run: { shell: bash }
jobs:
  build:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { part: build-tests, files: target/debug /usr/local/cargo/registry }
          - { part: build-packages, files: target/packages }
    runs-on: ubuntu-24.04
    timeout-minutes: 200
    container: &debian
      image: rust:1.100-bookworm
      options: --privileged --init --volume /tmp
    outputs:
      parts: ${{ steps.names.outputs.parts }}
    steps:
      - &checkout
        uses: actions/checkout@v5
      - uses: ./.github/actions/tools
      - id: names
        run: echo "parts=$(.ci/nightly --names test measurement)" >>"$GITHUB_OUTPUT"
      - &part
        name: run the part
        # Committed results do not count here. Under these variables, schism would write annotations into the output that the tests read.
        run: rm -f .ci/results.json; env -u CI -u GITHUB_ACTIONS .ci/nightly ${{ matrix.part }} || { tail -n 200 target/nightly/*/${{ matrix.part }}.log; exit 1; }
      # An artifact keeps neither the modes of files nor their times.
      - run: tar --format posix -cPf target/${{ matrix.part }}.tar target/nightly ${{ matrix.files }}
      - uses: actions/upload-artifact@v6
        with:
          name: ${{ matrix.part }}
          path: target/${{ matrix.part }}.tar
          retention-days: 3
  part:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.build.outputs.parts) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 200
    container: *debian
    steps:
      - *checkout
      - uses: ./.github/actions/tools
      - &download
        uses: actions/download-artifact@v7
        with: { pattern: build-*, merge-multiple: true, path: target }
      - &unpack
        run: for build in target/build-*.tar; do tar -xPf "$build"; rm "$build"; done
      - *part
      - if: always()
        run: mkdir -p runs && tar -cf target/${{ matrix.part }}.tar runs target/nightly/*/${{ matrix.part }}.*
      - uses: actions/upload-artifact@v6
        if: always()
        with:
          name: result-${{ matrix.part }}
          path: target/${{ matrix.part }}.tar
          overwrite: true
  table:
    needs: part
    if: ${{ !cancelled() }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container: *debian
    steps:
      - *checkout
      - uses: ./.github/actions/tools
      - *download
      - *unpack
      - uses: actions/download-artifact@v7
        with: { pattern: result-*, merge-multiple: true, path: target/results }
      - name: join the results
        run: |
          rm -f .ci/results.json
          for result in target/results/*.tar; do
            tar -xf "$result" target/nightly
            case $result in */campaign-*)
              tar -xf "$result" -C target runs
              target/packages/schism merge target/runs || echo "::warning::merging $result ended with $?"
              rm -r target/runs ;;
            esac
            rm "$result"
          done
      - run: .ci/nightly track-record
      # The record is written even if it has a new violation. An old one is not uploaded.
      - id: record
        if: ${{ !cancelled() }}
        run: git diff --quiet docs/reference || echo written=true >>"$GITHUB_OUTPUT"
      - uses: actions/upload-artifact@v6
        if: ${{ !cancelled() && steps.record.outputs.written }}
        with: { name: track-record, path: docs/reference/track-record.*, overwrite: true }
      - if: ${{ !cancelled() }}
        run: .ci/nightly --table | tee -a "$GITHUB_STEP_SUMMARY"
