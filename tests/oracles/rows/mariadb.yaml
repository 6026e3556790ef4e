weight: light
nodes: 1
run: [mariadb, --workload, list-append]
needs: [mariadbd, mariadb]
garbage: |
  mariadb --no-defaults --socket=/var/lib/schism-mariadb/socket -e "UPDATE schism.lists SET val = '4x2'"
