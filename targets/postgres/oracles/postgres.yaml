nodes: 2
run: [postgres, --workload, list-append]
together: [postgres, --workload, register+list-append+rw-register+predicates+bank+set+counter+queue+unique-ids+write-skew, --rate, 300/s, --concurrency, "4"]
needs: [psql, /usr/lib/postgresql]
garbage: |
  psql -X -h /var/lib/schism-postgres -U postgres -c "UPDATE schism.lists SET val = '4x2'"
# The postmaster survives the end of one of its children, and starts them all again.
abort: |
  read -r postmaster _ </run/schism-postgres.pid
  read -r child _ <"/proc/$postmaster/task/$postmaster/children"
  kill -ABRT "$child"
removals:
  rows:
    run: [postgres, --workload, set]
    finding: lost-element
    script: |
      psql -X -h /var/lib/schism-postgres -U postgres -c "DELETE FROM schism.elements"
  old_rows:
    time: 15s
    run: [postgres, --workload, predicates, --set, target.isolation=read-committed]
    finding: lost-write
    script: |
      psql -X -h /var/lib/schism-postgres -U postgres -c "DELETE FROM schism.entries WHERE grp = 0"
