# The setups that `schism hunt` may draw. The format is in docs/guides/hunt.md.
# Clients may compute a new value themselves only if a conflict aborts their transaction.
- nodes: [1, 3]
  options:
    isolation: [serializable]
    writes: [upsert, update-or-insert, read-then-update]
    find_by: [primary-key, secondary-key]
    replication: [quorum, synchronous]
  with: [clock]
  weight: 4
- nodes: [1, 3]
  options:
    isolation: [repeatable-read]
    writes: [upsert, update-or-insert, read-then-update]
    find_by: [primary-key, secondary-key]
    replication: [quorum, synchronous]
  with: [clock]
- nodes: [1, 3]
  options: { isolation: [read-committed], writes: [upsert, update-or-insert], find_by: [primary-key, secondary-key] }
  workloads: [list-append, rw-register, predicates, counter, set-full, queue]
  weight: 0.5
# What applications vary.
- nodes: [1]
  options:
    isolation: [serializable, repeatable-read]
    generated_keys: [false, true]
    new_tables: [false, true]
    foreign_keys: [false, true]
    subtransactions: [false, true]
    plan: [auto, index, bitmap, sequential]
    locking: [none, share, update]
    upsert: [usual, on-conflict, ignore, merge]
  workloads: [predicates, list-append]
  weight: 2
