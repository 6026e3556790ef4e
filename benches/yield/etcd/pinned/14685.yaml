# A member is killed when a defragmentation replaces its database.
target: etcd
cluster: { lab: 3 }
workload: set-full
run: { time: 6s, rate: 200/s }
schedule:
  script:
    - { at: 1s, on: { file: "db.tmp*", op: rename, node: n2 }, inject: kill, for: 100ms }
    - { at: 2s, inject: { maintenance: { at: n2, chore: defragment } }, for: 100ms }
