# Looks for lost payments on a private Ethereum chain of three geth nodes. In all cases but the last, the nodes pay from the same
# account. A payment is lost if its block is replaced after a partition, and another payment has used the same nonce (sequence
# number). A confirmation is a later block on top of the payment's block. If payments are acknowledged without waiting for
# confirmations, a payment is soon lost. With four confirmations, no loss was seen.
#
# The two `balances-` cases kill all nodes at once. With `gcmode: full` (geth's own default), a running node writes balances to disk
# only about once an hour. It also writes them on a clean exit, but not when it is killed. So the killed nodes go back to an old
# block. Some payments made after that block are lost, because other payments take their nonces.
#   sudo schism run examples/nightly/ethereum.yaml
target: ethereum
cluster: { lab: 3 }
workload: set
run: { time: 40s, op_timeout: 10s }
fault_sets:
  # No node answers during this fault. The fault is so short that schism does not require a read to succeed while it lasts.
  crash: { kill: { at: all, every: 15s, for: 100ms } }
cases:
  - name: unconfirmed
    faults: partition
    target: { accounts: shared, confirmations: 0 }
    published: https://besu.hyperledger.org/private-networks/concepts/poa
  - name: confirmed
    faults: [none, partition+kill+pause]
    target: { accounts: shared, confirmations: 4 }
  - name: balances-in-memory
    faults: crash
    target: { accounts: shared, gcmode: full }
    published: https://github.com/ethereum/go-ethereum/issues/21006
  - name: balances-on-disk
    faults: crash
    target: { accounts: shared }
  - { name: cluster-counter, workload: counter, faults: [none, partition+kill+pause], target: { confirmations: 4 } }
