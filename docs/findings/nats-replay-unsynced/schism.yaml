target: { adapter: nats, version: 2.15.4 }
cluster: { lab: 1 }
workload: set-full
faults: [kill, lose-unsynced]
schedule: crashes
run: { time: 1m30s, synced_start: true }
# schism repro looks for lost-element
