# The disk fails when a defragmentation writes the new database.
target: etcd
cluster: { lab: 1 }
workload: set-full
run: { time: 5s }
schedule:
  script:
    - { at: 1s, on: { file: "db.tmp*", op: write }, inject: { disk: { how: one-error } }, for: 100ms }
    - { at: 2s, inject: { maintenance: { chore: defragment } }, for: 100ms }
