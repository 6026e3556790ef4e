# HDFS: the power of all DataNodes fails at once. By default, closed files are lost, because their blocks were not on the disks yet.
#   sudo schism run examples/nightly/hdfs.yaml
target: hdfs
cluster: { lab: 4 }
workload: set
run: { time: 30s, rate: 20/s }
cases:
  - name: synced-later
    schedule: &once
      script:
        - { at: 10s, inject: lose-unsynced@n2+n3+n4, for: 100ms }
    target: { synconclose: false }
    published: documented (dfs.datanode.synconclose)
  - name: synced-on-close
    schedule: *once
    target: { synconclose: true }
  - { name: cluster, workload: set, faults: [none, partition+kill+pause] }
  - { name: cluster-register, workload: register, faults: [none, partition+kill+pause] }
  - { name: cluster-log, workload: log, faults: [none, partition+kill+pause] }
  - { name: cluster-unique-ids, workload: unique-ids, faults: [none, partition+kill+pause] }
