# Apache Kvrocks speaks Redis's protocol. With --set target.sync=no, its default, a power failure loses writes.
#   sudo schism hunt examples/adapters/kvrocks.yaml --lab 1
adapter: kvrocks
client: redis
release: { from: [{ conda: kvrocks }], default: 2.14.0 }
options:
  sync: { about: whether a write waits for the disk, default: "yes", values: ["yes", "no"] }
launch:
  command: kvrocks --bind {address} --port {port} --dir {data} --log-dir stdout --rocksdb.write_options.sync {{ options.sync }}
  version: kvrocks --version
