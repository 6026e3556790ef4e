target: { adapter: etcd, version: 3.7.5, settings: { snapshot-count: 100, snapshot-catchup-entries: 10 } }
cluster: { lab: 3 }
workload: set-full
repeat: 12  # seen in 1 of 3
run: { time: 16s, rate: 100/s, synced_start: true }
schedule:
  script:
    - { at: 2s, inject: kill@n3, for: 5s }
    - { at: 6s, on: { log: closed old backend }, inject: { lose-unsynced: { survive: no-names } }, for: 1s }
# schism repro looks for stale-read
# schism repro looks for lost-element
