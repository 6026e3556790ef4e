# The power of a single member fails while it writes its log.
target: etcd
cluster: { lab: 1 }
workload: set-full
run: { time: 5s, rate: 200/s, synced_start: true }
schedule:
  script:
    - { at: 2s, on: { file: "*.wal", op: write }, inject: lose-unsynced, for: 100ms }
