#!/bin/sh
# Repeats the bug with MySQL's own client and default settings. Run it as root, in an empty folder, with MySQL's programs and strace on
# the PATH. The arguments are a file and the number of the page to tear. The second command is the control, with a page of a table:
#
#   unshare --net --pid --fork --kill-child --mount-proc sh by-hand.sh ibdata1 5
#   unshare --net --pid --fork --kill-child --mount-proc sh by-hand.sh d/t.ibd 4
#
# The server is killed when it has written the page, and is about to sync it. Then the last 4 KB of the page get their old contents back,
# as if the power had failed during that write. Nothing else is lost.
set -eu
file=$PWD/data/$1
sector=$(($2 * 4 + 3))
sql() { mysql --no-defaults --socket="$PWD/socket" --user=root --batch --skip-column-names -e "$1"; }
run() { exec mysqld --no-defaults --user=root --datadir="$PWD/data" --socket="$PWD/socket" --skip-networking --mysqlx=OFF --log-error-verbosity=3 "$@" 2>log; }
start() {
  run &
  server=$!
  for _ in $(seq 240); do
    sql 'DO 1' 2>/dev/null && return
    kill -0 "$server" 2>/dev/null || break
    sleep 0.5
  done
  echo 'The server does not start:'
  grep -a FATAL log | cut -c 1-200
  exit
}
last() { dd if="$file" bs=4096 skip="$sector" count=1 status=none; }

(run --initialize-insecure)
start
sql 'CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY); INSERT INTO d.t VALUES (1)'
# An idle server writes all its pages.
sleep 15
last >old
timeout 60 strace -f -qq -o trace -P "$file" -e trace=fsync,fdatasync -e inject=fsync,fdatasync:signal=KILL -p "$server" &
tracer=$!
sleep 2
sql 'INSERT INTO d.t VALUES (2)'
wait "$tracer"
wait "$server" || true
if last | cmp -s - old; then
  echo 'The page was not written. Try again.'
  exit 1
fi
dd if=old of="$file" bs=4096 seek="$sector" conv=notrunc status=none
start
grep -ai 'recovered page' log || true
echo "The server has started, with $(sql 'SELECT COUNT(*) FROM d.t') of 2 rows."
