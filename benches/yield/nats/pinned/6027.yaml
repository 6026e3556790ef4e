# A leader that is cut off takes writes, and comes back when the others have taken more.
target: { adapter: nats, pace: 4 }
cluster: { lab: 3 }
workload: log
run: { time: 10s, rate: 100/s }
faults: { partition: { at: leader, every: 6s, for: 4s } }
