# The setups that `schism hunt` may draw. The format is in docs/guides/hunt.md.
# Repeatable read is left out, because MySQL loses updates at that level by design.
- nodes: [1]
  options: { isolation: [serializable], writes: [upsert, read-then-update], replication: [asynchronous] }
  weight: 3
- nodes: [1]
  options: { isolation: [read-committed], writes: [upsert], replication: [asynchronous] }
  workloads: [list-append, rw-register, counter, set-full, queue]
- nodes: [3]
  options: { isolation: [serializable], replication: [group, semi-synchronous] }
  weight: 2
