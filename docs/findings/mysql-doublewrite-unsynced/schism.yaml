target: { adapter: mysql, version: 9.6.0, tiny: true }
cluster: { lab: 1 }
workload: write-skew
repeat: 5  # seen in 1 of 1
run: { time: 14s, concurrency: "24", rate: 200/s, seed: "0x901a1cb5a1d0027a", synced_start: true }
schedule:
  script:
    - { at: 3s, on: { file: schism/even.ibd, op: sync, within: 8s653ms, anyway: true }, inject: { lose-unsynced: { at: [there], survive: [torn] } }, for: 462ms, seed: 229481415029104214 }  # lose-unsynced power loss (with a torn write) of n1, just before “sync schism/even.ibd” on n1
    - { at: 3s33ms, inject: { lose-unsynced: { survive: [none, no-names, torn] } }, for: 579ms, seed: 4959473199544965902 }  # lose-unsynced power loss of n1 (leader)
# schism repro looks for no-restart: ERROR InnoDB Assertion failure triggered thread
