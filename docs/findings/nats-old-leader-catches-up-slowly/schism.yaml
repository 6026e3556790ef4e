target: { adapter: nats, leader: metadata, version: 2.15.4, tiny: true }
cluster: { lab: 3 }
workload: queue
run: { time: 29s100ms, concurrency: "24", rate: unlimited, reads: 0.1, seed: "0x9eb37d3824b8aade" }
workloads: { queue: { keys: 8 } }
schedule:
  script:
    - { at: 3s534ms, inject: { partition: { at: [n3] } }, for: 23s555ms, seed: 980153189904462814 }  # partition {n3} | {n1 n2}
    - { at: 11s231ms, inject: { maintenance: { at: [n2], chore: [move-consumer-leaders] } }, for: 8s116ms, seed: 16063944078273854641, among: { apart: [n3] } }  # maintenance move-consumer-leaders n2
    - { at: 19s425ms, inject: { maintenance: { at: [n2], chore: [update-consumers] } }, for: 7s250ms, seed: 13989965873942697234, among: { apart: [n3] } }  # maintenance update-consumers n2
# schism repro looks for no-recovery: it has not caught up with the stream schism_queue
