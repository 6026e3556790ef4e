target: { adapter: zookeeper, version: 3.10.0 }
cluster: { lab: 3 }
workload: queue
repeat: 5  # seen in 7 of 13
run: { time: 16s, concurrency: 1n, rate: 200/s, seed: "0xe24696f1ccba6c89" }
workloads: { queue: { keys: 1 } }
schedule:
  script:
    - { at: 3s9ms, on: { file: "version-#/snapshot.#.tmp", op: rename, alone: true, within: 9s877ms, anyway: true }, inject: { kill: { at: [there] } }, for: 1s111ms, seed: 7426928536170412959 }  # kill -9 n3, during a slow “rename version-#/snapshot.#.tmp” on n3
    - { at: 3s186ms, inject: { pause: {} }, for: 2s789ms, seed: 13213325414591490147 }  # pause SIGSTOP n3 (leader)
# schism repro looks for no-restart: Caused by java.io.IOException The current epoch is older than the last zxid in org.apache.zookeeper.server.quorum.QuorumPeer.loadDataBase
