# A nightly run on GitHub Actions: the cases of schism.yaml are split among four jobs. An index page lists the runs of all nights.
# The runner needs `schism`: install it in a step of your own, or use an image that has it.
# Copy this file to .github/workflows/nightly.yml.
# On GitHub, `schism run` also writes a step summary, annotations, and the step outputs `verdict`, `findings` and `report`.
name: schism nightly
on:
  schedule: [{ cron: "17 2 * * *" }]
  workflow_dispatch:
permissions:
  contents: read
jobs:
  run:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4]
    steps:
      - uses: actions/checkout@v4
      - name: run
        id: schism
        run: schism run schism.yaml --time 10m --shard ${{ matrix.shard }}/4 --seed ${{ github.run_id }}
      - name: undo the faults of a cancelled run
        if: cancelled()
        run: schism heal
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: runs-${{ matrix.shard }}
          path: runs
          retention-days: 30
  index:
    needs: run
    if: always()
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - name: restore the runs of earlier nights
        uses: actions/cache@v4
        with:
          path: runs
          key: schism-runs-${{ github.run_id }}
          restore-keys: schism-runs-
      - uses: actions/download-artifact@v4
        with: { pattern: "runs-*", path: shards }
      - name: merge all runs into one index
        run: |
          schism merge shards/*
          schism gc --keep 200 --keep-failing 365d --yes
      - uses: actions/upload-artifact@v4
        with: { name: index, path: runs }
