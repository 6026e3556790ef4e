target: { adapter: rabbitmq, version: 4.2.5 }
cluster: { lab: 1 }
workload: consumers
repeat: 12  # seen in 1 of 3
run: { time: 20s, concurrency: 24, rate: 100/s }
workloads: { consumers: { keys: 1 } }
schedule:
  script:
    # The queue is declared just before the first operation. The kill comes after some messages were confirmed, and before the queue's name is saved.
    - { at: 300ms, inject: kill, for: 500ms }
# schism repro looks for no-recovery: takes no writes after the faults
