target: { adapter: zookeeper, version: 3.10.0 }
cluster: { lab: 3 }
workload: set
repeat: 3  # seen in 2 of 2
run: { time: 50s, rate: 300/s }
schedule:
  script:
    - { at: 2s, inject: { kill: { at: [n3] } }, for: 16s }
    - { at: 4s, inject: { kill: { at: [n2] } }, for: 1s }
    - { at: 14s, inject: { kill: { at: [n1] } }, for: 14s }
    - { at: 15s, on: { file: "version-#/currentEpoch.tmp", op: rename, node: n3, within: 12s, anyway: true }, inject: { kill: { at: [n2] } }, for: 25s }
    - { at: 27s, on: { file: "version-#/snapshot.#", op: first-write, node: n3, within: 12s, anyway: true }, inject: kill, for: 1s }
# schism repro looks for lost-element
