# The disk fails when a defragmentation writes the new database.
target: etcd
cluster: { lab: 1 }
workload: set-full
run: { time: 5s }
schedule:
  script:
    - { at: 1s, inject: { disk: { how: eio-write, path: "**db.tmp*" } }, for: 3s }
    - { at: 2s, inject: { maintenance: { chore: defragment } }, for: 100ms }
