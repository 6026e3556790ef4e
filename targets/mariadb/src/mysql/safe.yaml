# The setups that `schism hunt` may draw. The format is in docs/guides/hunt.md.
# Repeatable read is left out: it loses updates by design.
- nodes: [1]
  options: { isolation: [serializable], writes: [upsert, read-then-update] }
  weight: 6
- nodes: [1]
  options: { isolation: [read-committed], writes: [upsert] }
  workloads: [list-append, rw-register, predicates, counter, set-full, queue]
- nodes: [3]
  options: { isolation: [serializable], replication: [group] }
  weight: 0.5
# What applications vary.
- nodes: [1]
  options:
    isolation: [serializable]
    generated_keys: [false, true]
    new_tables: [false, true]
    foreign_keys: [false, true]
    subtransactions: [false, true]
    plan: [auto, index, bitmap, sequential]
    locking: [none, share, update]
    upsert: [usual, on-conflict, ignore, merge]
  workloads: [predicates, list-append]
  weight: 4
# Outside a group, nothing promotes a replica.
- nodes: [3]
  options: { isolation: [serializable], replication: [semi-synchronous] }
  failover: false
  weight: 0.5
