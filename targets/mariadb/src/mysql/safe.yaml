# The setups that `schism hunt` may draw. The format is in docs/guides/hunt.md.
# Repeatable read is left out: it loses updates by design.
- nodes: [1]
  options: { isolation: [serializable], writes: [upsert, read-then-update] }
  weight: 6
- nodes: [1]
  options: { isolation: [read-committed], writes: [upsert] }
  workloads: [list-append, rw-register, counter, set-full, queue]
- nodes: [3]
  options: { isolation: [serializable], replication: [group, semi-synchronous] }
