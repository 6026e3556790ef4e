target: { adapter: mysql, version: 9.6.0, settings: { innodb_flush_method: fsync, innodb_max_dirty_pages_pct: 0 } }
cluster: { lab: 1 }
workload: set-full
repeat: 16  # seen in 1 of 4
run: { time: 12s, concurrency: 2n, rate: 30/s, seed: "0xffb5eed633d90b0a", synced_start: true }
schedule:
  script:
    - { at: 3s1ms, on: { file: ibdata1, op: sync, within: 6s920ms, anyway: true }, inject: { lose-unsynced: { at: [there], survive: [torn] } }, for: 740ms, seed: 4813803141759549910 }  # lose-unsynced power loss (with a torn write) of n1, just before “sync ibdata1” on n1
# schism repro looks for no-restart: ERROR InnoDB Assertion failure triggered thread
