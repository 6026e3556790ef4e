# Cassandra: cases whose settings allow stale reads or lost writes. Each is followed by the same case with a safe setting.
# The last three cases use the default settings, both with and without faults.
#   sudo schism run examples/nightly/cassandra.yaml
target: cassandra
cluster: { lab: 3 }
run: { time: 20s, rate: 50/s }
cases:
  - &cut
    name: one-replica
    workload: register
    target: { consistency: one }
    expect: { register: linearizable }
    schedule:
      script:
        - { at: 3s, inject: partition, for: 12s }
    published: documented (consistency levels)
  - name: most-replicas
    <<: *cut
    target: { consistency: quorum }
    published: null
  - &power
    name: synced-later
    workload: set
    target: { consistency: quorum, commitlog_sync: periodic }
    schedule:
      script:
        # No node answers during this fault. schism normally gives the verdict `unknown` if no read succeeds during a fault, but
        # it skips that check for a fault as short as this one.
        - { at: 8s, inject: lose-unsynced@all, for: 100ms }
    published: documented (commitlog_sync)
  - name: synced-at-once
    <<: *power
    target: { consistency: quorum, commitlog_sync: batch }
    published: null
  - name: cluster
    workload: register
    run: { time: 60s }
    faults: [none, partition+kill+pause]
  - { name: cluster-set, workload: set, faults: [none, partition+kill+pause], run: { time: 60s } }
  - { name: cluster-counter, workload: counter, faults: [none, partition+kill+pause], run: { time: 60s } }
