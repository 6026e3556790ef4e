# pgbench under faults, with a check of its sums. See docs/reference/command.md.
target: postgres
cluster: { lab: 1 }
faults: { kill: { every: 4s, for: 1s } }
run: { time: 10s }

workload: command
workloads:
  command:
    setup: pgbench --initialize --quiet
    run: pgbench --client 4 --time 2 --no-vacuum
    check: ./balances.sh

profiles:
  # An unlogged table is faster, and PostgreSQL empties it after a crash.
  unlogged:
    workloads:
      command:
        setup: pgbench --initialize --quiet && psql -c 'ALTER TABLE pgbench_history SET UNLOGGED'
