# A private Ethereum chain of three geth nodes, which all pay from the same account. A payment is lost if its block is replaced after a
# partition, and another payment has taken its place in the account. If payments count at once, this happens soon. With four
# confirmations, no loss was seen.
#
# The last two cases kill all nodes at once. By default, geth writes balances to its disk only when it ends normally. So the nodes go
# back to an old block, and use the places of later payments for others.
#   sudo schism run examples/nightly/ethereum.yaml
target: ethereum
cluster: { lab: 3 }
workload: set
run: { time: 40s, op_timeout: 10s }
fault_sets:
  # No node answers during this fault. It is so short that schism does not expect reads in the meantime.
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
