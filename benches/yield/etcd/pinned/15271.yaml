# A member with open watches falls so far behind that it gets a snapshot.
target: { adapter: etcd, tiny: true, compact: false }
cluster: { lab: 3 }
workload: watch
run: { time: 14s, rate: 200/s }
faults: { partition: { at: one, how: reject, every: 7s, for: 5s } }
