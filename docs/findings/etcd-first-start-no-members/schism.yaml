target: { adapter: etcd, version: 3.7.5 }
cluster: { lab: 1 }
workload: set
faults: [kill]
schedule: crashes
run: { time: 3m, rate: 50/s, fail_fast: true, synced_start: true }
# schism repro looks for no-recovery: no answer within
