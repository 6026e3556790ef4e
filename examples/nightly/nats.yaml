# Nightly tests of NATS with JetStream. NATS acknowledges messages before they are on the disk, unless `sync_interval` says
# otherwise. Versions before 2.10 do not have this setting. The first case loses messages in a simulated power failure. The second
# case has the same workload, but its faults kill the server without a power failure, and nothing is lost.
#   sudo schism run examples/nightly/nats.yaml
# The last two cases need NATS 2.12.1:
#   GOBIN=/opt/nats go install github.com/nats-io/nats-server/v2@v2.12.1
target: nats
cluster: { lab: 1 }
run: { time: 10s }
fault_sets:
  # These faults stop the cluster's only server. Each outage is so short that schism does not expect a read to succeed during it.
  crash: { kill: { every: 3s, for: 200ms } }
  power: { lose-unsynced: { every: 3s, for: 200ms } }
cases:
  - name: power-loss
    workload: set
    faults: lose-unsynced
    published: https://jepsen.io/analyses/nats-2.12.1
  - name: kills
    workload: set
    faults: crash
  - name: cluster
    workload: log
    cluster: { lab: 3 }
    run: { time: 20s }
    faults: partition+kill+pause
  - name: synced-later
    workload: set
    faults: power
    target: { binaries: /opt/nats, sync_interval: 2m }
    published: https://jepsen.io/analyses/nats-2.12.1
  - name: synced-always
    workload: set
    faults: power
    target: { binaries: /opt/nats, sync_interval: always }
