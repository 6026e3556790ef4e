# The setups that `schism hunt` may draw. The format is in docs/guides/hunt.md.
- nodes: [1]
  options: { isolation: [serializable], writes: [upsert, read-then-update], snapshot_isolation: [false, true] }
  weight: 6
# Without `innodb_snapshot_isolation`, repeatable read loses updates by design.
- nodes: [1]
  options: { isolation: [repeatable-read], writes: [upsert, read-then-update], snapshot_isolation: [true] }
  weight: 2
- nodes: [1]
  options: { isolation: [read-committed], writes: [upsert] }
  workloads: [list-append, rw-register, predicates, counter, set-full, queue]
- nodes: [3]
  options: { isolation: [serializable], sync_wait: [true] }
# What applications vary.
- nodes: [1]
  options:
    isolation: [serializable]
    snapshot_isolation: [false, true]
    generated_keys: [false, true]
    new_tables: [false, true]
    foreign_keys: [false, true]
    subtransactions: [false, true]
    plan: [auto, index, bitmap, sequential]
    locking: [none, share, update]
    upsert: [usual, on-conflict, ignore, merge]
  workloads: [predicates, list-append]
  weight: 4
- nodes: [1]
  options:
    isolation: [repeatable-read]
    snapshot_isolation: [true]
    generated_keys: [false, true]
    new_tables: [false, true]
    foreign_keys: [false, true]
    subtransactions: [false, true]
    plan: [auto, index, bitmap, sequential]
    locking: [none, share, update]
    upsert: [usual, on-conflict, ignore, merge]
  workloads: [predicates, list-append]
  weight: 2
