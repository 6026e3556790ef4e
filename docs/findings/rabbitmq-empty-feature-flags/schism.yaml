target: { adapter: rabbitmq, version: 4.2.5 }
cluster: { lab: 1 }
workload: queue
repeat: 3  # seen in 2 of 2
run: { time: 5s, rate: 30/s }
schedule:
  script:
    - { at: 2s, inject: lose-unsynced, for: 1s }
# schism repro looks for no-restart: Kernel pid terminated application_controller application_start_failure rabbit case_clause ok rabbit start normal
