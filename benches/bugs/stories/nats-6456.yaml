# A stream moves from server to server under many writes.
target: { adapter: nats, version: "2.10.25", replicas: 3 }
cluster: { lab: 4 }
workload: log
faults: { maintenance: { chore: move-stream, every: 2s } }
run: { time: 40s, rate: unlimited, concurrency: 12n }
