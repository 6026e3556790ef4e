target: { adapter: nats, version: 2.15.4 }
cluster: { lab: 3 }
workload: queue
repeat: 3  # seen in 2 of 2
run: { time: 29s100ms, concurrency: "24", rate: unlimited, reads: 0.1, seed: "0x9eb37d3824b8aade" }
workloads: { queue: { keys: 8 } }
schedule:
  script:
    - { at: 3s534ms, inject: { partition: { at: leader } }, for: 23s555ms }
# schism repro looks for no-recovery: it has not caught up with the stream schism_queue
