# The metadata is on another disk. Otherwise the controller fails first, and ends the process.
target: { adapter: kafka, version: 4.4.0, settings: { log.index.interval.bytes: 64, metadata.log.dir: /var/lib/schism-kafka/metadata } }
cluster: { lab: 1 }
workload: set-full
run: { time: 16s, rate: 200/s, op_timeout: 1s }
schedule:
  script:
    - { at: 5s, inject: { disk: { how: eio-read } }, for: 3s }
    - { at: 12s, inject: kill, for: 300ms }
# schism repro looks for lost-element
