target: { adapter: mariadb, version: "10.11" }
cluster: { lab: 1 }
workload: register
run: { time: 5s, rate: 2/s, concurrency: 2, settle: 10s, synced_start: true }
schedule:
  script:
    - { at: 2s, inject: { maintenance: { chore: [alter-column] } }, for: 100ms }
    - { at: 3s, inject: { lose-unsynced: { survive: [no-names] } }, for: 1s }
