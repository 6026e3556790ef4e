target: { adapter: mongodb, version: 8.3.7 }
cluster: { lab: 1 }
workload: set
faults: [kill]
schedule: crashes
run: { time: 3m, rate: 50/s, fail_fast: true, synced_start: true }
# schism repro looks for no-restart
