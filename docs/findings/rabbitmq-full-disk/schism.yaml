target: { adapter: rabbitmq, version: 4.2.5 }
cluster: { lab: 1 }
workload: queue
repeat: 5  # seen in 1 of 1
run: { time: 10s, rate: 200/s }
schedule:
  script:
    - { at: 2s, inject: { disk: { how: full } }, for: 5s }
# schism repro looks for no-recovery: the cluster is not whole of nodes have joined it
