target: { adapter: zookeeper, version: 3.10.0 }
cluster: { lab: 3 }
workload: register
repeat: 5  # seen in 1 of 1
run: { time: 10s, rate: 50/s }
schedule:
  script:
    - { at: 3s, inject: { lose-unsynced: { at: [all] } }, for: 500ms }
# schism repro looks for no-restart: Caused by java.io.IOException No snapshot found but there are log entries Something is broken in org.apache.zookeeper.server.persistence.FileTxnSnapLog.restore in org.apache.zookeeper.server.ZKDatabase.loadDataBase
