nodes: 1
run: [mariadb, --workload, list-append]
together: [mariadb, --workload, register+list-append+rw-register+predicates+bank+set+counter+queue+unique-ids+write-skew, --rate, 300/s, --concurrency, "4"]
needs: [mariadbd, mariadb, rsync]
install: |
  apt-get install -y -qq --no-install-recommends mariadb-server galera-4 rsync
garbage: |
  mariadb --no-defaults --socket=/var/lib/schism-mariadb/socket -e "UPDATE schism.lists SET val = '4x2'"
removals:
  rows:
    run: [mariadb, --workload, set]
    finding: lost-element
    script: |
      mariadb --no-defaults --socket=/var/lib/schism-mariadb/socket -e "TRUNCATE schism.elements"
