# An example adapter that tests a library, SQLite, through the program sqlite.py. The adapter serves eight workloads.
#   schism adapter test examples/adapters/sqlite.yaml
#   schism run examples/adapters/sqlite.yaml --workload bank
#   sudo schism run examples/adapters/sqlite.yaml --lab 1 --schedule crashes --set target.synchronous=OFF
adapter: sqlite
stdio: python3 sqlite.py {data}
options:
  synchronous:
    about: how much SQLite syncs; with a rollback journal, only EXTRA keeps the last commit in a power failure
    default: EXTRA
    values: [EXTRA, FULL, NORMAL, "OFF"]
