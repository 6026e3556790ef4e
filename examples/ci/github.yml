# Tests mydb every night: one run as schism.yaml describes it, and then a hunt that continues where the last one stopped.
# `schism new` writes this file to .github/workflows, with the settings under `env` and the step for the database filled in.
name: schism mydb
on:
  schedule: [{ cron: "17 2 * * *" }]
  workflow_dispatch:
    inputs:
      budget: { description: "How long to hunt, up to 4h", default: 30m }
permissions:
  contents: read
# Each hunt needs the memory of the one before it.
concurrency: schism-mydb
env:
  # The folder with schism.yaml, install-schism.sh and as-root.bash.
  FOLDER: "mydb"
  # The URL of schism's repository, with #TAG or #COMMIT for a fixed one; or the path of the program in this repository.
  GET_SCHISM_FROM: ${{ vars.GET_SCHISM_FROM }}
  # What is built if there is no release. An adapter needs no more. Add the name of a built-in target if you test one.
  FEATURES: agent,ssh,vendored-openssl
jobs:
  nightly:
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    steps:
      - uses: actions/checkout@v5
      - name: restore the last build of schism
        uses: actions/cache/restore@v5
        with:
          path: ${{ runner.temp }}/schism
          key: schism-mydb-program-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: schism-mydb-program-
      - name: get schism
        id: program
        run: |
          if [ -z "$GET_SCHISM_FROM" ]; then
            echo "::error::GET_SCHISM_FROM is empty: set it in this workflow, or as a variable of the repository"
            exit 1
          fi
          sh "$FOLDER/install-schism.sh" --features "$FEATURES" "$GET_SCHISM_FROM" "$RUNNER_TEMP/schism"
          sudo install "$RUNNER_TEMP/schism/bin/schism" /usr/local/bin/
          if [ -e "$RUNNER_TEMP/schism/new" ]; then echo built=true >>"$GITHUB_OUTPUT"; fi
      - name: keep the build of schism
        if: ${{ steps.program.outputs.built == 'true' }}
        uses: actions/cache/save@v5
        with:
          path: ${{ runner.temp }}/schism
          key: schism-mydb-program-${{ github.run_id }}-${{ github.run_attempt }}
      - name: get what labs and partitions need
        run: |
          if ! dpkg-query --show --showformat '${Status}\n' openssh-server nftables iproute2 | grep -c 'ok installed' | grep -qx 3; then
            sudo apt-get update -qq
            sudo DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends openssh-server nftables iproute2
          fi
      # The nodes of a lab cannot see the checkout, so install their programs in /usr/local/bin. A server that you start here must
      # go to the background.
      - name: build or start the database
        id: database
        run: |
          echo "::error::this step of the workflow does not build or start the database yet"
          exit 1
      - name: restore the memory of earlier hunts
        uses: actions/cache/restore@v5
        with:
          path: |
            ${{ env.FOLDER }}/runs/hunts
            ${{ env.FOLDER }}/runs/index.jsonl
          key: schism-mydb-memory-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: schism-mydb-memory-
      # Faults need root. Plain sudo would drop the variables for annotations and the summary, and your secrets.
      # GitHub shows summaries in the order of their steps, so those of the run and the hunt are left to a later step.
      - name: test the adapter
        working-directory: ${{ env.FOLDER }}
        run: |
          exec bash as-root.bash schism adapter test mydb.yaml
      - name: run
        if: ${{ !cancelled() && steps.database.outcome == 'success' }}
        working-directory: ${{ env.FOLDER }}
        run: |
          export GITHUB_STEP_SUMMARY="$RUNNER_TEMP/run.md"
          exec bash as-root.bash schism run
      - name: hunt
        id: hunt
        if: ${{ !cancelled() && steps.database.outcome == 'success' }}
        working-directory: ${{ env.FOLDER }}
        env:
          BUDGET: ${{ inputs.budget || '30m' }}
        run: |
          export GITHUB_STEP_SUMMARY=/dev/null
          exec bash as-root.bash schism hunt --budget "$BUDGET"
      - name: undo the faults of a cancelled run
        if: ${{ cancelled() && steps.database.outcome == 'success' }}
        working-directory: ${{ env.FOLDER }}
        run: exec bash as-root.bash schism heal
      - name: sum up the night
        if: ${{ always() && steps.database.outcome == 'success' }}
        working-directory: ${{ env.FOLDER }}
        env:
          HUNT: ${{ steps.hunt.outcome }}
        run: |
          bash as-root.bash schism index
          {
            cat runs/summary.md
            [ "$HUNT" != failure ] || find runs -path 'runs/*/hunt/*' -name bug.md -exec head -c 60000 {} \;
            [ ! -e "$RUNNER_TEMP/run.md" ] || cat "$RUNNER_TEMP/run.md"
          } >>"$GITHUB_STEP_SUMMARY"
      - name: keep the memory for the next night
        if: ${{ always() && steps.hunt.outcome != 'skipped' }}
        uses: actions/cache/save@v5
        with:
          path: |
            ${{ env.FOLDER }}/runs/hunts
            ${{ env.FOLDER }}/runs/index.jsonl
          key: schism-mydb-memory-${{ github.run_id }}-${{ github.run_attempt }}
      - name: upload the reports
        if: ${{ always() && steps.database.outcome == 'success' }}
        uses: actions/upload-artifact@v6
        with:
          name: schism-mydb-${{ github.run_attempt }}
          retention-days: 30
          path: |
            ${{ env.FOLDER }}/runs
            !${{ env.FOLDER }}/runs/latest*
