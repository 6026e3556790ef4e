# The other faults for pods. After them, no pod has the address that it had at first.
target: etcd
run: { time: 85s, rate: 50/s }
schedule:
  script:
    - { at: 2s, inject: terminate@etcd-0, for: 10s }
    - { at: 20s, inject: crash-loop@etcd-1, for: 14s }
    - { at: 48s, inject: kill@etcd-2, for: 6s }
    - { at: 64s, inject: partition@one-way, for: 15s }
