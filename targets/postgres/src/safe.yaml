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
  workloads: [list-append, rw-register, counter, set-full, queue]
  weight: 0.5
