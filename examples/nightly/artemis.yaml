# ActiveMQ Artemis: the primary of a replicated pair is cut off from its backup and from all clients. If there are no other brokers,
# both primary and backup end up active, and the messages of one of them are lost. If two more brokers vote on which of the pair
# may be active, the primary stops in time to avoid this loss, and only the backup continues.
#   sudo schism run examples/nightly/artemis.yaml
target: artemis
workload: queue
run: { time: 50s, rate: 50/s }
cases:
  - &cut
    name: pair-alone
    cluster: { lab: 2 }
    schedule:
      script:
        - { at: 5s, inject: { partition: { at: n1, clients: true } }, for: 20s }
    published: documented (Network Isolation)
  - name: pair-and-voters
    <<: *cut
    cluster: { lab: 4 }
    published: null
  - { name: cluster, cluster: { lab: 4 }, faults: none }
  # A pair survives one fault at a time, if the brokers have time to copy the messages between one fault and the next.
  - name: cluster
    cluster: { lab: 4 }
    run: { time: 80s }
    schedule:
      script:
        - { at: 5s, inject: pause@n2, for: 3s }
        - { at: 15s, inject: { partition: { at: n3 } }, for: 10s }
        - { at: 40s, inject: kill@n1, for: 25s }
