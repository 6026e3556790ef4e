target: { adapter: redis, version: 8.8.0 }
cluster: { lab: 1 }
workload: set-full
faults: [kill, lose-unsynced]
schedule: crashes
run: { time: 1m, synced_start: true }
# schism repro looks for lost-element
