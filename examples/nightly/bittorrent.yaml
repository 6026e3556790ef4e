# Kills Transmission, a BitTorrent client, again and again. By default, Transmission 3 saves its list of files only every few
# minutes. A killed daemon forgets the files that were added since the last save, although they are on its disk. If no other node
# has downloaded a forgotten file yet, the other nodes never get that file.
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
    published: documented (docs/targets/bittorrent.md)
  - name: saved-at-once
    faults: crash
    target: { save: at-once }
  - name: all-faults
    faults: [none, partition+kill+pause]
