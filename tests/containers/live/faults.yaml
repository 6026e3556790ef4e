# The configuration of a test run against etcd in containers. The run injects one fault at a time. The gaps between the faults
# give a busy machine time to restart a container.
target: etcd
run: { time: 70s, rate: 100/s }
schedule:
  script:
    - { at: 2s, inject: kill@leader, for: 8s }
    - { at: 26s, inject: pause@leader, for: 10s }
    - { at: 46s, inject: partition@leader, for: 16s }
