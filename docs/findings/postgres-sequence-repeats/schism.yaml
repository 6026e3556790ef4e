target: { adapter: postgres, version: "18.6", replication: synchronous }
cluster: { lab: 3 }
workload: unique-ids
repeat: 3  # seen in 2 of 2
run: { time: 20s, rate: 200/s }
schedule:
  script:
    - { at: 3s, inject: partition@leader, for: 10s }
    - { at: 5s, inject: kill@leader, for: 10s }
# schism repro looks for duplicate-id
