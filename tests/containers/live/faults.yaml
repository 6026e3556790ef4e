# A test run against etcd in containers, which injects one fault after the other. The gaps between the faults give a busy machine
# time to start a container again.
target: etcd
run: { time: 70s, rate: 100/s }
schedule:
  script:
    - { at: 2s, inject: kill@leader, for: 8s }
    - { at: 26s, inject: pause@leader, for: 10s }
    - { at: 46s, inject: partition@leader, for: 16s }
