# Watches ask for progress under load.
target: { adapter: etcd, progress: true, compact: false }
cluster: { lab: 1 }
workload: watch
run: { time: 5s, rate: 500/s }
faults: none
