# More watches than a stream has room for meet compactions.
target: etcd
cluster: { lab: 1 }
workload: watch
workloads: { watch: { keys: 400 } }
run: { time: 10s, rate: 1000/s }
faults: { maintenance: { chore: compact, every: 2s, for: 10ms } }
