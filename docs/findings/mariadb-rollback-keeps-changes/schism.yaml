target: { adapter: mariadb, version: "10.11", isolation: repeatable-read, snapshot_isolation: true, tiny: true }
cluster: { lab: 1 }
workload: list-append
repeat: 44  # seen in 1 of 12
run: { time: 40s, rate: 300/s, reads: 0.1, op_timeout: 1s }
workloads: { list-append: { steps: 8 } }
faults:
  disk: { how: eio-read, every: 4s, for: 2s }
  kill: { every: 5s, for: 300ms }
  maintenance: { every: 2s, for: 200ms }
# schism repro looks for G1a
