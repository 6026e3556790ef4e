target: { adapter: etcd, version: 3.7.5, settings: { snapshot-count: "1" } }
cluster: { lab: 3 }
workload: set
repeat: 9  # seen in 1 of 2
run: { concurrency: 32n, op_timeout: 2s, fail_fast: true, optional_steps: true }
schedule:
  # A snapshot follows every second entry, and must follow the last one. So the rounds differ by one write.
  story:
    - episode replaced n1
    - cut n1
    - send 20 n1
    - wait 300ms
    - kill n1
    - measure n2+n3
    - calls 1 n3
    - cut n3
    - start
    - heal n1 and n2
    - write n2
    - calls 3 n2
    - wait 500ms
    - cut n2
    - kill n1
    - start
    - heal n1 and n3
    - try n1+n3
    - read n1+n3
    - settle
    - episode replaced n1
    - cut n1
    - send 20 n1
    - wait 300ms
    - kill n1
    - measure n2+n3
    - calls 1 n3
    - cut n3
    - start
    - heal n1 and n2
    - write n2
    - calls 4 n2
    - wait 500ms
    - cut n2
    - kill n1
    - start
    - heal n1 and n3
    - try n1+n3
    - read n1+n3
    - settle
# schism repro looks for lost-element
