target: { adapter: zookeeper, version: 3.10.0 }
cluster: { lab: 1 }
workload: register
run: { time: 20s, rate: 200/s, synced_start: true }
schedule:
  script:
    - { at: 2s, on: { file: "version-#/log.#", op: sync }, inject: kill, for: 500ms }
    - { at: 3s, on: { log: Creating new log file }, after: 1s, inject: lose-unsynced, for: 500ms }
# schism repro looks for no-restart: java.lang.IllegalStateException Committed proposal cached out of order is not the next proposal of in org.apache.zookeeper.server.ZKDatabase.addCommittedProposal in org.apache.zookeeper.server.ZKDatabase.addCommittedProposal
