# The setups that `schism hunt` may draw. The format is in docs/guides/hunt.md.
# Without replicas, `appendfsync always` keeps every acknowledged write.
- nodes: [1]
  options: { streams: [false, true] }
  weight: 6
- nodes: [3]
  options: { topology: [cluster], streams: [false, true] }
# Replication is asynchronous, so any fault that can replace the primary may lose writes.
- nodes: [3]
  options: { topology: [sentinel] }
  only: [maintenance]
  weight: 0.5
