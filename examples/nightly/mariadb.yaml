# Shows anomalies and lost writes that MariaDB allows with some settings, and repeats each case with settings that prevent them.
#   sudo schism run examples/nightly/mariadb.yaml
target: mariadb
cluster: { lab: 1 }
run: { time: 15s, concurrency: 20 }
workloads: { list-append: { keys: 6, writes: 8 } }
fault_sets:
  # The cluster has one server, so no read can succeed while that server is down. schism normally requires successful reads
  # during faults, but exempts faults as short as this one.
  crash: { kill: { every: 3s, for: 200ms } }
cases:
  - name: repeatable-read
    workload: list-append
    faults: none
    target: { isolation: repeatable-read }
    published: https://jepsen.io/blog/2023-12-19-mysql-8.0.34
  - name: repeatable-read-snapshot
    workload: list-append
    faults: none
    target: { isolation: repeatable-read, snapshot_isolation: true }
  - name: serializable
    workload: list-append
    faults: none
    target: { isolation: serializable }
  # Each node of a Galera cluster answers reads from the commits that it has applied so far, so reads can be stale.
  - name: galera
    workload: register
    faults: none
    cluster: { lab: 3 }
    expect: { register: linearizable }
    published: https://jepsen.io/blog/2026-03-16-mariadb-galera-cluster-12.1.2
  - name: galera-sync-wait
    workload: register
    faults: none
    cluster: { lab: 3 }
    target: { sync_wait: true }
  # With lazy flushing, commits are acknowledged before they are written to disk. Killing the server loses the unwritten commits.
  - name: lazy-flush
    workload: set
    faults: crash
    target: { flush: lazy }
    published: documented (innodb_flush_log_at_trx_commit)
  - name: flush-at-commit
    workload: set
    faults: crash
    target: { flush: commit }
