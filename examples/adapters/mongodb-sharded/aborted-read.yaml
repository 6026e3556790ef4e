# Shows a bug that Jepsen found in MongoDB 4.2.6 (https://jepsen.io/analyses/mongodb-4.2.6): the server says that a transaction
# across shards is aborted, and yet its writes are read (G1a). The leaders of both shards must fail during the commit.
#   sudo schism run examples/adapters/mongodb-sharded/aborted-read.yaml
target: { adapter: mongodb-sharded.yaml }
cluster: { lab: 8 }
workload: list-append
# With many keys, few transactions conflict, so most reach their commit.
workloads: { list-append: { keys: 100, steps: 3 } }
# A commit gets its answer only after the elections.
run: { time: 5m, concurrency: 16, op_timeout: 40s, fail_fast: true }
faults:
  partition: { at: shard.leaders, every: 18s, for: 5s }
