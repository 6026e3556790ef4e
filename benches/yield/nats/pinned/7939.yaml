# A stream is updated between two snapshots of the metadata, which each change of its leader takes. Only a restart shows the loss.
target: nats
cluster: { lab: 3 }
workload: queue
run: { time: 20s, rate: 30/s, settle: 4s }
schedule:
  script:
    - { at: 1s, inject: { maintenance: { chore: move-meta-leader } }, for: 100ms }
    - { at: 4s, inject: { maintenance: { chore: move-meta-leader } }, for: 100ms }
    - { at: 7s, inject: { maintenance: { chore: update-streams } }, for: 100ms }
    - { at: 10s, inject: { maintenance: { chore: move-meta-leader } }, for: 100ms }
    - { at: 13s, inject: { maintenance: { chore: move-meta-leader } }, for: 100ms }
    - { at: 16s, inject: kill@all, for: 100ms }
