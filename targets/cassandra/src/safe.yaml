# The setups that `schism hunt` may draw. The format is in docs/guides/hunt.md.
- nodes: [1, 3]
  options: { consistency: [serial], commitlog_sync: [batch], paxos_variant: [v2, v1] }
  weight: 2
- nodes: [3]
  options: { consistency: [quorum, all], commitlog_sync: [batch] }
