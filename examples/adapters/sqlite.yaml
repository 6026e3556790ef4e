# An example adapter that tests SQLite through a custom client program, sqlite.py. The adapter serves eight workloads.
#   schism adapter test examples/adapters/sqlite.yaml
#   schism run examples/adapters/sqlite.yaml --workload bank
adapter: sqlite
stdio: python3 sqlite.py
