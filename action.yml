name: schism
description: Tests whether a distributed system keeps its promises when things go wrong
inputs:
  args:
    description: "The arguments of schism, as a shell would read them. Examples: `run schism.yaml --time 10m`, `check history.edn`"
    default: run
outputs:
  verdict:
    description: pass, fail or unknown
    value: ${{ steps.schism.outputs.verdict }}
  report:
    description: Path of the report page that lists the findings
    value: ${{ steps.schism.outputs.report }}
runs:
  using: composite
  steps:
    - uses: actions/cache@v4
      with:
        path: ~/.cargo/bin/schism
        key: schism-${{ runner.os }}-${{ runner.arch }}-${{ github.action_ref }}
    - name: install
      shell: bash
      run: command -v schism || cargo install --locked --path "$GITHUB_ACTION_PATH"
    - id: schism
      shell: bash
      env:
        ARGS: ${{ inputs.args }}
      # xargs splits ARGS into words as a shell would, but executes no commands that ARGS may contain.
      run: |
        mapfile -d '' words < <(xargs printf '%s\0' <<<"$ARGS")
        schism "${words[@]}"
