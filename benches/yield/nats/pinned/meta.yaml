# A single server is killed between the two metadata files of a stream.
target: nats
cluster: { lab: 1 }
workload: set-full
run: { time: 4s, settle: 2s }
schedule:
  script:
    - { at: 1s, on: { file: "meta.sum*", op: write }, inject: kill, for: 100ms }
    - { at: 2s, inject: { maintenance: { chore: update-streams } }, for: 100ms }
