target: { adapter: redis, streams: true, version: 8.8.0 }
cluster: { lab: 1 }
workload: list-append
faults: [kill]
schedule: crashes
repeat: 4  # seen in 3 of 4
run: { time: 40s, rate: 200/s, synced_start: true }
# schism repro looks for G1b
# schism repro looks for G-single
# schism repro looks for fractured-read
# schism repro looks for lost-write
