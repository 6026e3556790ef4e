# Transmission, a BitTorrent client, is killed again and again. By default, version 3 writes down which files it has only every few
# minutes. A killed daemon forgets the others, although they are on its disk. If nobody has downloaded such a file yet, nobody ever
# gets it.
#   sudo schism run examples/nightly/bittorrent.yaml
target: bittorrent
cluster: { lab: 4 }
workload: broadcast
run: { time: 40s }
fault_sets:
  crash: { kill: { every: 8s, for: 2s } }
cases:
  - name: saved-later
    faults: crash
    target: { save: later }
    published: documented (docs/bittorrent.md)
  - name: saved-at-once
    faults: crash
    target: { save: at-once }
  - name: all-faults
    faults: [none, partition+kill+pause]
