# Tests Storm by killing workers during a job that counts records. With ackers (Storm's tasks that track each record), no record is
# lost, but some are counted twice. Without ackers, the records that were sent to a dead worker are lost.
#   sudo schism run examples/nightly/storm.yaml
target: storm
cluster: { lab: 3 }
run: { time: 12s }
workloads:
  job: { records: 150 }
schedule:
  script:
    - { at: 6s, inject: kill@n3, for: 1s }
cases:
  - name: unacked
    target: { ackers: false }
    published: documented (Guaranteeing Message Processing)
  - name: acked
  - name: acked-is-not-exactly-once
    expect: { job: exactly-once }
    published: documented (Guaranteeing Message Processing)
  - { name: cluster, faults: none, schedule: overlapping }
  - name: cluster
    run: { time: 28s }
    schedule:
      script:
        - { at: 4s, inject: partition@n2, for: 6s }
        - { at: 11s, inject: kill@n3, for: 1s }
        - { at: 15s, inject: pause@n2, for: 3s }
        - { at: 21s, inject: kill@leader, for: 1s }
