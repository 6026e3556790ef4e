# Shows under which conditions Redis loses writes or locks. Its replication is asynchronous, and no setting changes that. The first
# case cuts off the primary. For comparison, the second case runs the same workload without that fault.
#   sudo schism run examples/nightly/redis.yaml
target: redis
cluster: { lab: 3 }
run: { time: 20s }
fault_sets:
  # The cases that use this fault have a single server, so no read can succeed while the server is down. The outage is kept
  # short, because schism would require a successful read during a longer one.
  crash: { kill: { every: 3s, for: 200ms } }
cases:
  - name: primary-cut-off
    workload: set
    schedule:
      script:
        - { at: 3s, inject: partition@leader, for: 10s }
    published: https://aphyr.com/posts/283-jepsen-redis
  - name: nobody-cut-off
    workload: set
    faults: none
  - name: never-flushed
    workload: set
    faults: crash
    cluster: { lab: 1 }
    target: { flush: lazy }
    published: documented (appendfsync)
  - name: flushed-at-once
    workload: set
    faults: crash
    cluster: { lab: 1 }
    target: { flush: commit }
  - name: cluster-primary-cut-off
    workload: set
    cluster: { lab: 6 }
    target: { topology: cluster }
    schedule:
      script:
        - { at: 3s, inject: partition@leader, for: 10s }
    published: documented (Redis Cluster specification, Write safety)
  - name: lock-unfenced
    workload: lock
    faults: none
    cluster: { lab: 1 }
    workloads: { lock: { fenced: false } }
    published: https://martin.kleppmann.com/2016/02/08/how-to-do-distributed-locking.html
  - name: lock-fenced
    workload: lock
    faults: none
    cluster: { lab: 1 }
    workloads: { lock: { fenced: true } }
  - name: redlock-unfenced
    workload: lock
    faults: none
    target: { topology: redlock }
    workloads: { lock: { fenced: false } }
    published: https://martin.kleppmann.com/2016/02/08/how-to-do-distributed-locking.html
  - name: redlock-fenced
    workload: lock
    faults: none
    target: { topology: redlock }
    workloads: { lock: { fenced: true } }
