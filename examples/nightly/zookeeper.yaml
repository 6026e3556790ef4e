# ZooKeeper: cases that show known anomalies, and similar cases that avoid them. A node answers reads from its own data, which may
# be stale. The first case shows these stale reads, and the second case prevents them with a `sync` before each read.
#   sudo schism run examples/nightly/zookeeper.yaml
target: zookeeper
cluster: { lab: 3 }
run: { time: 20s }
cases:
  - name: reads-without-sync
    workload: register
    faults: partition
    target: { sync: false }
    expect: { register: linearizable }
    published: documented (consistency guarantees)
  - name: reads-after-sync
    workload: register
    faults: partition
  - name: locks
    workload: lock
    faults: partition+pause
  # The next case looks for a known bug: versions up to 3.9.1 can lose acknowledged changes after a server loses contact with its
  # leader. No setting prevents this loss. So the control case, `no-leader-missed`, keeps the settings and leaves out the faults.
  - name: leaders-missed
    workload: set
    faults: partition+kill+pause
    published: https://issues.apache.org/jira/browse/ZOOKEEPER-4643
  - name: no-leader-missed
    workload: set
    faults: none
