# Storm: workers are killed during a job. With ackers, no record is lost, but some are counted twice. Without ackers, the records
# for a dead worker are lost.
#   sudo schism run examples/nightly/storm.yaml
target: storm
cluster: { lab: 3 }
run: { time: 55s }
workloads:
  job: { records: 400 }
schedule:
  script:
    - { at: 40s, inject: kill@n3, for: 1s }
cases:
  - name: unacked
    target: { ackers: false }
    published: documented (Guaranteeing Message Processing)
  - name: acked
  - name: acked-is-not-exactly-once
    expect: { job: exactly-once }
    published: documented (Guaranteeing Message Processing)
  - { name: cluster, faults: none, schedule: overlapping, run: { time: 10s }, workloads: { job: { records: 100 } } }
  - name: cluster
    run: { time: 70s }
    schedule:
      script:
        - { at: 35s, inject: partition@n2, for: 15s }
        - { at: 52s, inject: kill@n3, for: 1s }
        - { at: 56s, inject: pause@n2, for: 3s }
        - { at: 62s, inject: kill@leader, for: 1s }
