# The setups that `schism hunt` may draw. The format is in docs/guides/hunt.md.
- nodes: [1, 3, 5]
  options: { queues: [quorum] }
  workloads: [queue, consumers]
  weight: 3
# Streams confirm messages without syncing them.
- nodes: [1, 3]
  workloads: [log]
  without: [lose-unsynced]
