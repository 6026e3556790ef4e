# Nightly cases for PostgreSQL. Some use weak settings, which allow anomalies or lost writes. Others repeat such a case with a
# safe setting.
#   sudo schism run examples/nightly/postgres.yaml
target: postgres
cluster: { lab: 1 }
run: { time: 20s, concurrency: 20 }
workloads: { list-append: { keys: 6, writes: 4 } }
cases:
  # An application that reads a value, computes a new one, and writes it back.
  - name: read-committed-read-then-update
    workload: list-append
    faults: none
    target: { isolation: read-committed, writes: read-then-update }
    expect: { list-append: snapshot-isolation }
    published: documented (read committed)
  - name: serializable-read-then-update
    workload: list-append
    faults: none
    target: { isolation: serializable, writes: read-then-update }
  - name: repeatable-read-write-skew
    workload: list-append
    faults: none
    target: { isolation: repeatable-read }
    expect: { list-append: serializable }
    published: https://jepsen.io/analyses/postgresql-12.3
  # The primary is cut off from its standbys, and then killed.
  - &failover
    name: asynchronous-failover
    workload: set
    cluster: { lab: 3 }
    target: { replication: asynchronous }
    run: { time: 16s, concurrency: 4n }
    schedule:
      script:
        - { at: 3s, inject: partition@leader, for: 7s }
        - { at: 5s, inject: kill@leader, for: 7s }
    published: documented (asynchronous replication)
  - name: quorum-failover
    <<: *failover
    target: { replication: quorum }
    published: null
