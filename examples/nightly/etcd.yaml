# Nightly cases for etcd. They come in pairs: one case uses a setting that allows an anomaly, and the next uses the safe setting.
#   sudo schism run examples/nightly/etcd.yaml
target: etcd
cluster: { lab: 5 }
run: { time: 30s }
cases:
  - name: serializable-reads
    workload: register
    faults: partition
    target: { serializable: true }
    expect: { register: linearizable }
    published: documented (serializable reads)
  - name: linearizable-reads
    workload: register
    faults: partition
  # A client holds an etcd lock only as long as its lease lasts. In this workload, a client sometimes waits for seconds between
  # taking the lock and writing. If the lease expires during that wait, the client still believes that it holds the lock.
  - name: lock-without-fencing
    workload: lock
    faults: pause
    workloads: { lock: { fenced: false } }
    published: https://jepsen.io/analyses/etcd-3.4.3
  - name: lock-with-fencing
    workload: lock
    faults: pause
    workloads: { lock: { fenced: true } }
