target: { adapter: redis, topology: cluster, version: 8.8.0 }
cluster: { lab: 3 }
workload: register
repeat: 3  # seen in 2 of 2
run: { time: 16s, rate: 50/s, synced_start: true }
schedule:
  script:
    - { at: 1s, inject: pause@n3, for: 9s }
    - { at: 12s, inject: lose-unsynced@n1, for: 1s }
# schism repro looks for no-recovery: the server knows no other member of its cluster
