# ElasticMQ, a server with the interface of Amazon SQS, is killed again and again. By default, it has its messages in memory only, and
# loses all of them. If it is only told to store them, it writes them up to half a second later, and loses the last ones.
#   sudo schism run examples/nightly/sqs.yaml
target: sqs
cluster: { lab: 1 }
workload: queue
run: { time: 40s, rate: 50/s }
fault_sets:
  # The only server is down during this fault, and then needs some seconds to start. The fault is so short that schism does not
  # expect reads in the meantime.
  crash: { kill: { every: 12s, for: 200ms } }
cases:
  - name: in-memory
    faults: crash
    target: { storage: memory }
    published: documented (Persisting queues and messages to SQL database)
  - name: written-later
    faults: crash
    target: { storage: later }
    published: documented (Persisting queues and messages to SQL database)
  - name: written-at-once
    faults: crash
    target: { storage: disk }
  - { name: server, faults: none }
  - name: server
    schedule:
      script:
        - { at: 3s, inject: pause, for: 1s }
        - { at: 20s, inject: kill, for: 200ms }
