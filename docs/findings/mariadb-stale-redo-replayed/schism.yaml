# A server does not start (“Aborting”) after a power loss that tears the last write to ib_logfile#.
target: { adapter: mariadb, writes: read-then-update, snapshot_isolation: false, version: 11.4.5, tiny: true }
cluster: { lab: 1 }
workload: set-full
faults: { lose-unsynced: { survive: [torn] } }
schedule: { crashes: { cause: { needs: [{ fault: lose-unsynced, how: torn, takes: ["write ib_logfile#"] }], says: "crashed: ERROR Aborting", shows: crash, tested: true }, record: 1s500ms, rounds: 2 } }
repeat: 19  # seen in 2 of 11
run: { time: 3m, concurrency: 2n, rate: 50/s, seed: "0xf389c90d7cac4c56", synced_start: true }
# schism repro looks for no-restart: ERROR Aborting
