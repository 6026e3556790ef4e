# The setups that `schism hunt` may draw. The format is in docs/guides/hunt.md.
# Without replicas, `appendfsync always` keeps every acknowledged write.
- nodes: [1]
  options: { streams: [false, true] }
  weight: 6
- nodes: [3]
  options: { topology: [cluster], streams: [false, true] }
  failover: false
# `FAILOVER` loses nothing.
- nodes: [3]
  options: { topology: [sentinel] }
  only: [maintenance, move-leader]
# Replication is asynchronous, so these faults may lose writes, which a caveat explains. They excuse no crash, and no replica that differs.
- nodes: [3, 5]
  options: { topology: [sentinel] }
  only: [maintenance, partition, kill, pause]
  audit: false
- nodes: [6]
  options: { topology: [cluster] }
  only: [maintenance, move-leader, membership, partition, kill, pause]
  audit: false
  weight: 4
