# An adapter for Couchbase's query service. It supports registers and counters; the counters use transactions. It was tested only
# against a mock built from Couchbase's documentation, never against Couchbase itself.
# The bucket must already exist. Set COUCHBASE_KEYSPACE to its name (default: `schism`).
#   export COUCHBASE_USER=… COUCHBASE_PASSWORD=…
#   schism adapter test examples/adapters/couchbase.yaml --at db1.example:8093
#   schism run examples/adapters/couchbase.yaml --at db1.example:8093 --at db2.example:8093 --workload counter
adapter: couchbase
port: 8093
# A script makes the calls. Couchbase returns errors with HTTP status 200, so plain requests under `ops:` would miss them.
stdio: python3 couchbase.py
