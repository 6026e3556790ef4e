# Nightly tests of the embedded store, schism's built-in target. Each replication mode should keep its promises. Where theory
# predicts a violation for a mode, the test should find that violation. docs/guides/theory.md explains the modes.
#   schism run examples/nightly/embedded.yaml --repeat 20
target: embedded
run: { time: 12s, op_timeout: 2s, rate: 100/s }
fault_sets:
  together: { partition: {}, kill: {}, pause: {} }
  long-cut: { partition: { at: leader, every: 7s, for: 6s } }
  halves: { partition: { at: halves, every: 5s, for: 3s } }
cases:
  - name: consensus
    workload: list-append
    faults: together
  - name: consensus-local-reads
    workload: register
    faults: partition
    target: { reads: local }
    expect: { register: linearizable }
    published: documented (docs/guides/theory.md)
  - name: consensus-local-reads-lose-nothing
    workload: set
    faults: partition
    target: { reads: local }
  - name: consensus-lease
    workload: register
    target: { reads: lease }
    schedule:
      script:
        - { at: 3s, inject: partition@leader, for: 8s }
  - name: consensus-lease-wrong-clock
    workload: register
    target: { reads: lease }
    schedule:
      script:
        - { at: 1s, inject: { clock: { at: leader, how: back, by: 1m } }, for: 10s }
        - { at: 3s, inject: partition@leader, for: 8s }
    published: documented (docs/guides/theory.md)
  - name: lock-fenced
    workload: lock
    faults: none
  - name: lock-unfenced
    workload: lock
    faults: none
    workloads: { lock: { fenced: false } }
    published: https://martin.kleppmann.com/2016/02/08/how-to-do-distributed-locking.html
  - name: queue-at-least-once
    workload: queue
    faults: together
    target: { delivery: at-least-once }
  - name: queue-at-least-once-is-not-exactly-once
    workload: queue
    faults: together
    target: { delivery: at-least-once }
    expect: { queue: exactly-once }
    published: documented (docs/guides/theory.md)
  - name: queue-at-most-once
    workload: queue
    faults: kill
    target: { delivery: at-most-once }
    published: documented (docs/guides/theory.md)
  - name: queue-at-most-once-without-faults
    workload: queue
    faults: none
    target: { delivery: at-most-once }
    # Use a long timeout. If an operation times out, the consumer that sent the operation is closed. That would lose messages, just as a fault
    # does.
    run: { op_timeout: 30s }
  - name: single
    workload: list-append
    faults: partition+kill
    target: { mode: single }
  - name: primary
    workload: set
    faults: kill@leader
    target: { mode: primary }
    published: documented (docs/guides/theory.md)
  - name: primary-bank
    workload: bank
    faults: partition+kill
    target: { mode: primary }
  - name: primary-synchronous
    workload: set
    faults: together
    target: { mode: primary, commits: synchronous }
  - name: primary-synchronous-replaced
    workload: register
    faults: long-cut
    target: { mode: primary, commits: synchronous }
    expect: { register: linearizable }
    published: documented (docs/guides/theory.md)
  - name: multi-primary
    workload: register
    faults: partition+kill
    target: { mode: multi-primary }
  - name: multi-primary-transactions
    workload: list-append
    faults: none
    target: { mode: multi-primary }
    published: documented (docs/guides/theory.md)
  - name: quorum-that-overlaps
    workload: register
    faults: partition
    target: { mode: quorum, read_quorum: 3, write_quorum: 3 }
  - name: quorum-that-does-not
    workload: register
    faults: partition
    target: { mode: quorum }
    published: documented (docs/guides/theory.md)
  - name: quorum-last-write-wins
    workload: set
    faults: none
    target: { mode: quorum }
    published: documented (docs/guides/theory.md)
  - name: quorum-that-keeps-conflicts
    workload: set
    faults: together
    target: { mode: quorum, conflicts: keep }
  - name: quorum-sloppy
    workload: register
    faults: partition
    target: { mode: quorum, quorums: sloppy, read_quorum: 2, write_quorum: 2 }
    published: documented (docs/guides/theory.md)
  - name: quorum-sloppy-that-keeps-conflicts
    workload: set
    faults: partition
    target: { mode: quorum, quorums: sloppy, conflicts: keep, read_quorum: 2, write_quorum: 2 }
  - name: sharded
    workload: bank
    faults: none
    target: { mode: sharded }
    published: documented (docs/guides/theory.md)
  - name: sharded-two-phase
    workload: bank
    faults: none
    target: { mode: sharded, commits: synchronous }
    run: { concurrency: 1n, rate: 50/s }
  # This case uses lists instead of the bank. A read of the bank needs every shard, so it always fails during a fault. A
  # transaction on a few lists can still succeed.
  - name: sharded-two-phase-lists
    workload: list-append
    faults: partition+kill
    target: { mode: sharded, commits: synchronous }
  - name: sharded-by-range
    workload: bank
    faults: none
    target: { mode: sharded, sharding: range }
  - name: sharded-careless
    workload: register
    faults: none
    target: { mode: sharded, reshard: careless }
    run: { rate: 1000/s }
    published: documented (docs/guides/theory.md)
  - name: sharded-careful
    workload: register
    faults: together
    target: { mode: sharded, reshard: careful }
  - name: sharded-careful-two-phase
    workload: list-append
    faults: partition+kill
    target: { mode: sharded, commits: synchronous, reshard: careful }
  - name: gossip
    workload: broadcast
    faults: together
    target: { mode: gossip }
  - name: gossip-election
    workload: election
    faults: none
    target: { mode: gossip }
  - name: gossip-election-in-two-halves
    workload: election
    faults: halves
    target: { mode: gossip, nodes: 4 }
    published: documented (docs/guides/theory.md)
