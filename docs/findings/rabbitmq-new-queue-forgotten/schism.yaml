target: { adapter: rabbitmq, version: 4.2.5 }
cluster: { lab: 1 }
workload: consumers
run: { time: 20s, concurrency: 24, rate: 30/s, synced_start: true }
workloads: { consumers: { keys: 1 } }
schedule:
  script:
    - { at: 0s, on: { log: ra started cluster with servers servers failed to, within: 10s }, inject: lose-unsynced, for: 500ms }
