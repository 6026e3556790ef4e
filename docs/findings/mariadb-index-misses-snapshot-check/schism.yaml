target: { adapter: mariadb, isolation: repeatable-read, snapshot_isolation: true, generated_keys: true }
cluster: { lab: 1 }
workload: predicates
repeat: 5  # seen in 1 of 1
run: { time: 10s, concurrency: "24", rate: unlimited, seed: "0x85870d4efec1ec71", fail_fast: true }
workloads: { predicates: { keys: 5, writes: 4 } }
faults: none
# schism repro looks for G-single-predicate
