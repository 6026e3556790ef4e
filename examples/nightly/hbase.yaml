# Tests HBase when all DataNodes lose power at once, and under partitions, kills and pauses. With HBase's default settings, the power
# loss destroys acknowledged changes, because the write-ahead log has not reached the disks yet.
#   sudo schism run examples/nightly/hbase.yaml
target: hbase
cluster: { lab: 4 }
workload: set
run: { time: 30s, rate: 50/s }
cases:
  - name: synced-later
    schedule: &once
      script:
        - { at: 10s, inject: lose-unsynced@n2+n3+n4, for: 100ms }
    target: { hsync: false }
    published: documented (HBASE-19024, hbase.wal.hsync)
  - name: synced-at-once
    schedule: *once
    target: { hsync: true }
  - { name: cluster, workload: register, faults: [none, partition+kill+pause], run: { time: 60s } }
  - { name: cluster-set, workload: set, faults: [none, partition+kill+pause], run: { time: 60s } }
  - { name: cluster-counter, workload: counter, faults: [none, partition+kill+pause], run: { time: 60s } }
