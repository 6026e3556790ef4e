# Kills Spark workers during a job, so that some tasks run again. If tasks write straight to the job's output, some records are
# written twice. If the output is instead committed at the end of the job, it contains each record once.
#   sudo schism run examples/nightly/spark.yaml
target: spark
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
    published: documented (tasks run again after a failure)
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
