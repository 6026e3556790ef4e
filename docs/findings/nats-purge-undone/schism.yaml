target: { adapter: nats, version: 2.15.4 }
cluster: { lab: 3 }
workload: register
repeat: 5  # seen in 6 of 10
run: { time: 12s, rate: 30/s, audit: true }
# Each admin operation picks its kinds of purge at random.
schedule:
  script:
    - { at: 1s, inject: { maintenance: { chore: purge, at: n1 } }, for: 1s }
    - { at: 3s, inject: { maintenance: { chore: purge, at: n1 } }, for: 1s }
    - { at: 5s, inject: { maintenance: { chore: publish, at: n1 } }, for: 1s }
    - { at: 9s, inject: kill@n3, for: 1s }
# schism repro looks for diverged
