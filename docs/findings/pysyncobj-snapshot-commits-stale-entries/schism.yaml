target: { adapter: "../../../examples/adapters/pysyncobj/pysyncobj.yaml", version: 0.3.17 }
cluster: { lab: 3 }
workload: set-full
repeat: 4  # seen in 4 of 6
run: { concurrency: 24n, op_timeout: 4s, seed: "0xb12a0a0892a6415e", fail_fast: true, optional_steps: true }
workloads: { set-full: { keys: 1 } }
schedule:
  story:
    - episode old-leader n1
    - wait 5s
    - hold n1
    - measure n2+n3
    - calls 6 n2
    - chore snapshot n2
    - wait 500ms
    - chore snapshot n3
    - wait 500ms
    - reset n1
    - send 2 n1
    - wait 200ms
    - heal n1 to all
    - wait 200ms
    - wait 200ms
    - wait 200ms
    - settle
# schism repro looks for lost-element
# schism repro looks for stale-read
# schism repro looks for causal-reverse
