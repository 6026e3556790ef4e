#!/bin/sh
# Repeats the bug with MariaDB's own client. Run it in an empty folder, not as root, with MariaDB's programs on the PATH.
# The server listens only on a socket in that folder.
set -eu
sql="mariadb --no-defaults --socket=socket --user=root --batch --skip-column-names --unbuffered"
mariadb-install-db --no-defaults --datadir="$PWD/data" --auth-root-authentication-method=normal >/dev/null
mariadbd --no-defaults --datadir="$PWD/data" --socket="$PWD/socket" --skip-networking --innodb-snapshot-isolation=ON 2>log &
server=$!
trap 'kill $server' EXIT
until $sql -e 'SELECT VERSION()' 2>/dev/null; do kill -0 $server; sleep 0.5; done

# A transaction has seen the row. Another session moves it to another owner. Then the first one updates it, and reads it again.
for where in 'id = 1' 'owner = 7'; do
  echo "== WHERE $where"
  $sql test <<END || true
CREATE OR REPLACE TABLE t (id INT PRIMARY KEY, owner INT, balance INT, KEY (owner));
INSERT INTO t VALUES (1, 7, 100), (2, 8, 100), (3, 9, 100);
BEGIN;
SELECT 'before', balance FROM t WHERE $where;
system $sql test -e 'UPDATE t SET owner = 20 WHERE id = 1'
SELECT 'rows that a locking read finds', COUNT(balance) FROM t WHERE $where FOR UPDATE;
UPDATE t SET balance = 0 WHERE $where;
SELECT 'after it was set to 0', balance FROM t WHERE $where;
COMMIT;
SELECT 'committed';
END
done
