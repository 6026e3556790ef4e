# The setups that `schism hunt` may draw. The format is in docs/guides/hunt.md.
# Earlier servers cannot sync a message before they acknowledge it. Later ones do so, because schism sets `sync_interval: always`.
- nodes: [1, 3, 5]
  since: { lose-unsynced: "2.10" }
# Consumers have leaders of their own.
- nodes: [3]
  options: { leader: [consumer, metadata] }
  workloads: [consumers, queue]
  since: { lose-unsynced: "2.10" }
  weight: 0.3
# With a server to spare, streams can move.
- nodes: [4]
  options: { replicas: [3] }
  since: { lose-unsynced: "2.10" }
