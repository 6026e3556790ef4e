# Nightly cases for Kafka. With acks=1, a leader that is cut off acknowledges messages that no other broker gets. The default,
# acks=all, prevents this. With isolation.level=read_uncommitted, consumers get messages of aborted transactions. The default,
# read_committed, prevents this. If a case is expected to find a violation, `published` says where that violation is described.
#   sudo schism run examples/nightly/kafka.yaml
target: kafka
cluster: { lab: 3 }
run: { time: 30s, rate: 50/s }
cases:
  - &cut
    name: acks-1
    workload: log
    target: { acks: 1 }
    schedule:
      script:
        - { at: 5s, inject: partition@leader, for: 15s }
    published: documented (acks)
  - name: acks-all
    <<: *cut
    target: { acks: all }
    published: null
  - &isolated
    name: read-uncommitted
    workload: log
    faults: none
    target: { isolation_level: read_uncommitted }
    published: documented (isolation.level)
  - name: read-committed
    <<: *isolated
    target: { isolation_level: read_committed }
    published: null
  - name: cluster
    workload: log
    run: { time: 40s }
    faults: [none, partition+kill+pause]
  - { name: cluster-queue, workload: queue, faults: [none, partition+kill+pause] }
  - { name: cluster-set, workload: set, faults: [none, partition+kill+pause] }
  # This case runs longer, because all IDs come from one Kafka partition. A short run has so few faults that every fault might
  # leave this partition without a leader. Then no operation would succeed during a fault, so the run could not pass.
  - { name: cluster-unique-ids, workload: unique-ids, faults: [none, partition+kill+pause], run: { time: 60s } }
