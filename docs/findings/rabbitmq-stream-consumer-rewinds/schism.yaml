target: { adapter: rabbitmq, version: 4.2.5, settings: { raft.wal_max_size_bytes: "65536", raft.segment_max_entries: "32", queue_index_embed_msgs_below: "0", advanced.rabbit.msg_store_file_size_limit: "16384" } }
cluster: { lab: 3 }
workload: log
repeat: 3  # seen in 4 of 5
run: { time: 30s, concurrency: 2n, rate: 200/s, seed: "0x4f3e7a0adc99a576", fail_fast: true }
workloads: { log: { keys: 2 } }
schedule:
  script:
    - { at: 2s726ms, inject: { maintenance: { chore: [replace-replicas] } }, for: 2s714ms, seed: 4321674875029930877 }  # maintenance replace-replicas n1
# schism repro looks for nonmonotonic-poll
# schism repro looks for int-nonmonotonic-poll
