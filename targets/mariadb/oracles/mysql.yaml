nodes: 1
run: [mysql, --workload, list-append]
needs: [/opt/schism-releases/mysql-8.4.2/bin/mysqld]
install: |
  mkdir -p /opt/schism-releases && new=$(mktemp -d /opt/schism-releases/.new-XXXXXX) && cd "$new"
  sh "$PROJECT/harness/kit/src/release/registries.sh" conda fetch mysql-server 8.4.2 mysql-client== /opt/schism-releases/mysql-8.4.2
  chmod -R a+rX . && mv "$new" /opt/schism-releases/mysql-8.4.2
garbage: |
  /opt/schism-releases/mysql-8.4.2/bin/mysql --defaults-file=/var/lib/schism-mysql/client.cnf -h "$ADDRESS" -e "UPDATE schism.lists SET val = '4x2'"
removals:
  rows:
    run: [mysql, --workload, set]
    finding: lost-element
    script: |
      /opt/schism-releases/mysql-8.4.2/bin/mysql --defaults-file=/var/lib/schism-mysql/client.cnf -h "$ADDRESS" -e "TRUNCATE schism.elements"
