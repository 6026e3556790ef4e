# Kills MapReduce workers during a job. If tasks write their output directly, some records are written twice. If the output is
# committed at the end of the job, each record appears exactly once. The two cases named `cluster` also commit their output. One
# has no faults, and the other has a partition, a pause and two kills.
#   sudo schism run examples/nightly/mapreduce.yaml
target: mapreduce
cluster: { lab: 3 }
run: { time: 12s }
workloads:
  job: { records: 300 }
schedule:
  script:
    - { at: 6s, inject: kill@n2+n3, for: 1s }
cases:
  - name: side-effects
    target: { output: direct }
    expect: { job: exactly-once }
    published: documented (Task Side-Effect Files)
  - name: committed
  - { name: cluster, faults: none, schedule: overlapping }
  - name: cluster
    run: { time: 28s }
    schedule:
      script:
        - { at: 4s, inject: partition@n2, for: 6s }
        - { at: 11s, inject: kill@n3, for: 1s }
        - { at: 15s, inject: pause@n2, for: 3s }
        - { at: 21s, inject: kill@leader, for: 1s }
