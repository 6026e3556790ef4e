# Tests HDFS. The first two cases cut the power of all DataNodes at once. With the default settings of HDFS, even closed files are
# lost, because their blocks have not been synced to disk yet.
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
  - { name: cluster, faults: none }
  - { name: cluster-register, workload: register, faults: none }
  - { name: cluster-log, workload: log, faults: none }
  - { name: cluster-unique-ids, workload: unique-ids, faults: none }
  # In the remaining cases, each kind of fault hits a DataNode first, and the NameNode (`leader`) later. The schedule is fixed
  # because random faults can keep the only NameNode down for the whole run, which leaves the run without a verdict.
  - &each
    name: cluster
    run: { time: 42s }
    schedule:
      script:
        - { at: 3s, inject: partition@n2, for: 6s }
        - { at: 10s, inject: kill@n3, for: 2s }
        - { at: 17s, inject: pause@n4, for: 4s }
        - { at: 23s, inject: partition@leader, for: 4s }
        - { at: 29s, inject: pause@leader, for: 3s }
        - { at: 35s, inject: kill@leader, for: 1s }
  - { <<: *each, name: cluster-register, workload: register }
  - { <<: *each, name: cluster-log, workload: log }
  - { <<: *each, name: cluster-unique-ids, workload: unique-ids }
