# Transactions read at revisions that are compacted.
target: etcd
cluster: { lab: 3 }
workload: revisions
run: { time: 6s, rate: 300/s }
faults: none
