# Spark: workers are killed during a job. Tasks that write their records by themselves then write some of them twice. Output that
# is committed at the end of the job has each record once.
#   sudo schism run examples/nightly/spark.yaml
target: spark
cluster: { lab: 3 }
run: { time: 55s }
workloads:
  job: { records: 800 }
schedule:
  script:
    - { at: 40s, inject: kill@n2+n3, for: 1s }
cases:
  - name: side-effects
    target: { output: direct }
    expect: { job: exactly-once }
    published: documented (tasks run again after a failure)
  - name: committed
  - { name: cluster, faults: none, schedule: overlapping, run: { time: 10s }, workloads: { job: { records: 100 } } }
  - name: cluster
    run: { time: 70s }
    schedule:
      script:
        - { at: 35s, inject: partition@n2, for: 15s }
        - { at: 52s, inject: kill@n3, for: 1s }
        - { at: 56s, inject: pause@n2, for: 3s }
        - { at: 62s, inject: kill@leader, for: 1s }
