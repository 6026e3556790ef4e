target: { adapter: etcd, version: 3.7.5, tiny: true, padding: 200 }
cluster: { lab: 1 }
workload: list-append
faults: [kill, lose-unsynced]
schedule: { crashes: { state: "./" } }
run: { time: 1m30s, concurrency: 2n, rate: 50/s, seed: "0x512f8e21f7b8b49f", synced_start: true }
# schism repro looks for no-recovery: no answer within
