# The setups that `schism hunt` may draw. The format is in docs/guides/hunt.md.
# Kafka does not sync its logs, and relies on the other replicas instead. One power loss is safe only with eligible leader replicas.
- nodes: [1, 3]
  options: { acks: [all], transactions: [false, true] }
  without: [lose-unsynced]
  one_power_loss: true
  since: { lose-unsynced: "4.1", queue: "4.2", consumers: "4.2" }
