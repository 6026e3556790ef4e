target: { adapter: mariadb, version: "10.11", sync_wait: true }
cluster: { lab: 3 }
workload: unique-ids
repeat: 3  # seen in 2 of 2
run: { time: 40s, rate: 50/s }
schedule:
  script:
    - { at: 2s, on: { file: "schism/#sql-alter-#.frm", op: rename, within: 10s, anyway: true }, inject: { kill: { at: [all] } }, for: 1s }
    - { at: 3s, inject: { maintenance: { chore: [alter-index] } }, for: 1s }
    - { at: 30s, inject: { kill: { at: [n3] } }, for: 5s }
# schism repro looks for no-recovery: the node is Synced but says that its cluster has no members
