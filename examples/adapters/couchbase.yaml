# An adapter for Couchbase's query service. It supports registers and counters; the counters use transactions. The adapter was
# tested only against a mock built from Couchbase's documentation, never against Couchbase itself.
# The bucket must already exist. Set COUCHBASE_KEYSPACE to its name (default: `schism`).
#   export COUCHBASE_USER=… COUCHBASE_PASSWORD=…
#   schism adapter test examples/adapters/couchbase.yaml --at db1.example:8093
#   schism run examples/adapters/couchbase.yaml --at db1.example:8093 --at db2.example:8093 --workload counter
adapter: couchbase
port: 8093
# This adapter uses a script instead of declaring HTTP requests under `ops:`. Couchbase returns errors with HTTP status 200, so
# declared requests would not detect the errors.
stdio: python3 couchbase.py
