# Repeatedly kills ElasticMQ, a server with the interface of Amazon SQS. By default, ElasticMQ keeps its messages only in memory,
# so a kill loses all of them. If storage is enabled without further settings, ElasticMQ writes messages to disk up to half a
# second after acknowledging them, so a kill loses the most recent ones.
#   sudo schism run examples/nightly/sqs.yaml
target: sqs
cluster: { lab: 1 }
workload: queue
run: { time: 40s, rate: 50/s }
fault_sets:
  # No read can succeed during this fault, because the only server is down and then needs some seconds to start. schism normally
  # expects successful reads during faults, but not during faults as short as this one.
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
