# MongoDB: with `write_concern: 1`, a failover loses acknowledged writes. The same case with `write_concern: majority` keeps them.
#   sudo schism run examples/nightly/mongodb.yaml
target: mongodb
cluster: { lab: 3 }
workload: set
run: { time: 25s, rate: 100/s }
cases:
  - name: one-node
    schedule: &once
      script:
        - { at: 3s, inject: partition@leader, for: 12s }
    target: { write_concern: 1 }
    published: documented (rollbacks during replica set failover)
  - name: majority
    schedule: *once
    target: { write_concern: majority }
  - { name: cluster, workload: register, faults: [none, partition+kill+pause] }
  - { name: cluster-list-append, workload: list-append, faults: [none, partition+kill+pause] }
  - { name: cluster-rw-register, workload: rw-register, faults: [none, partition+kill+pause] }
  - { name: cluster-bank, workload: bank, faults: [none, partition+kill+pause] }
  - { name: cluster-set, workload: set, faults: [none, partition+kill+pause] }
  - { name: cluster-counter, workload: counter, faults: [none, partition+kill+pause] }
  - { name: cluster-queue, workload: queue, faults: [none, partition+kill+pause] }
  - { name: cluster-unique-ids, workload: unique-ids, faults: [none, partition+kill+pause] }
