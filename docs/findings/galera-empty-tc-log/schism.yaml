target: { adapter: mariadb, version: "10.11", sync_wait: true }
cluster: { lab: 3 }
workload: set
repeat: 5  # seen in 1 of 1
run: { time: 25s, rate: 30/s }
schedule:
  script:
    - { at: 1s, on: { file: tc.log, op: first-write, node: n2, within: 20s, anyway: true }, inject: kill, for: 1s }
    - { at: 2s, inject: { terminate: { at: [n2] } }, for: 1s }
# schism repro looks for no-restart
