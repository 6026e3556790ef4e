target: { adapter: "../../../examples/adapters/pysyncobj/pysyncobj.yaml", version: 0.3.17, settings: { appendEntriesBatchSizeBytes: 512 } }
cluster: { lab: 3 }
workload: set-full
run: { concurrency: 24n, op_timeout: 2s, seed: "0x2f7d0850706b8b8a", fail_fast: true, optional_steps: true }
workloads: { set-full: { keys: 1 } }
schedule:
  story:
    - episode two-elections n2
    - cut n2
    - measure n1+n3
    - calls 20 n1
    - settle
# schism repro looks for no-recovery: exit status FAIL_REASON Timeout curl The requested URL returned error
