# Watches begin at compacted revisions.
target: etcd
cluster: { lab: 1 }
workload: revisions
workloads: { revisions: { without: [commit-if] } }
run: { time: 10s, rate: 500/s }
faults: none
