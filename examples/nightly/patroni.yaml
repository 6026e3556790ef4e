# Tests Patroni with bank transfers and list appends while the leader is killed and Patroni fails over automatically.
#   sudo schism run examples/nightly/patroni.yaml
target: patroni
cluster: { lab: 3 }
run: { time: 60s }
schedule:
  script:
    - { at: 5s, inject: kill@leader, for: 35s }
cases:
  - { name: bank-through-a-failover, workload: bank }
  - { name: lists-through-a-failover, workload: list-append }
