target: { adapter: postgres, version: "18.6" }
cluster: { lab: 1 }
workload: register
repeat: 3  # seen in 2 of 2
run: { time: 12s, rate: 50/s }
schedule:
  script:
    - { at: 2s, inject: { disk: { how: eio-sync, keep_unsynced: true } }, for: 8s }
# schism repro looks for no-recovery: the server says that it is in recovery but it has no startup process
