target: { adapter: mariadb, version: "10.11" }
cluster: { lab: 1 }
workload: register
run: { time: 5s, rate: 1/s, concurrency: 1, settle: 10s, synced_start: true }
schedule:
  script:
    - { at: 1s, on: { file: "schism/#sql-alter-#.frm", op: rename }, after: 200ms, inject: { lose-unsynced: { survive: [no-names] } }, for: 1s }
    - { at: 2s, inject: { maintenance: { chore: [alter-column] } }, for: 100ms }
# schism repro looks for no-recovery: table is damaged Table schism`.`registers is corrupted Please drop the table and recreate
