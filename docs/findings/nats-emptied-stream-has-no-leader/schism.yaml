target: { adapter: nats, version: 2.15.4, settings: { stream.queue.max_bytes: 120000 }, padding: 6000 }
cluster: { lab: 3 }
workload: queue
run: { concurrency: 4n, op_timeout: 2s, seed: "0x3f377751d28f657", fail_fast: true, synced_start: true, optional_steps: true }
workloads: { queue: { keys: 1 } }
schedule:
  story:
    - episode each-leads n2
    - load
    - wait 2s
    - lead n3
    - wait 3s
    - lead n1
    - wait 3s
    - stop n2
    - wait 8s
    - power n1+n3
    - start
    - settle
# schism repro looks for no-recovery: the stream schism_queue has no leader
