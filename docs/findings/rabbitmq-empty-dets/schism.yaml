target: { adapter: rabbitmq, version: 4.2.5 }
cluster: { lab: 1 }
workload: queue
repeat: 5  # seen in 1 of 1
run: { time: 30s, rate: 200/s, synced_start: true }
schedule:
  script:
    - { at: 1s, inject: kill, for: 500ms }
    - { at: 2s, on: { file: "rabbit@#.#.#.#/msg_stores/vhosts/#/.vhost", op: first-write, within: 25s, anyway: true }, inject: lose-unsynced, for: 500ms }
# schism repro looks for no-restart: Kernel pid terminated application_controller application_start_failure rabbit shutdown failed_to_start_child ra_log_sup shutdown failed_to_start_child ra_log_meta badmatch error not_a_dets_file ra_log_meta init file line gen_batch_server init_it file
