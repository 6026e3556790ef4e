#!/bin/sh
# Repeats the bug with MariaDB's own client and default settings. Run it as root, in an empty folder, with MariaDB's programs and strace on
# the PATH. The argument is how many bytes before the end of a block the log ends at the second crash. The second command is the control:
#
#   unshare --net --pid --fork --kill-child --mount-proc sh by-hand.sh 0
#   unshare --net --pid --fork --kill-child --mount-proc sh by-hand.sh 1
#
# The server is killed when it has written a transaction to the log, and is about to sync it. Then the first 4 KB block of that write gets
# its old contents back, as if the power had failed. After the recovery, other rows fill the log up to a block of that write.
set -eu
redo=$PWD/data/ib_logfile0
sql() { mariadb --no-defaults --socket="$PWD/socket" --user=root --batch --unbuffered --skip-column-names --delimiter=// -e "$1"; }
start() {
  mariadbd --no-defaults --user=root --datadir="$PWD/data" --socket="$PWD/socket" --skip-networking 2>log &
  server=$!
  for _ in $(seq 240); do
    sql 'DO 1' 2>/dev/null && return
    kill -0 "$server" 2>/dev/null || break
    sleep 0.5
  done
  echo 'The server does not start:'
  grep -a 'End of log\|ERROR' log
  exit
}
show() { echo "$(grep -ao 'End of log.*' log). Rows in t: $(sql 'SELECT COUNT(*) FROM d.t' 2>&1)"; }
reached() { [ "$(cat lsn)" = "$1" ] || { echo "The log has missed LSN $1. Try again." && exit 1; }; }

mariadb-install-db --no-defaults --user=root --datadir="$PWD/data" >log 2>&1
start
sql "CREATE DATABASE d // USE d //
  CREATE TABLE t (id INT PRIMARY KEY) STATS_PERSISTENT=0 //
  CREATE TABLE filler (id INT PRIMARY KEY AUTO_INCREMENT, bytes VARBINARY(1000)) STATS_PERSISTENT=0 //
  CREATE FUNCTION lsn() RETURNS BIGINT
    RETURN (SELECT variable_value FROM information_schema.global_status WHERE variable_name = 'innodb_lsn_current') //
  CREATE PROCEDURE fill(goal BIGINT) BEGIN
    REPEAT
      SET @before = lsn(), @length = IF(@length = 300, 600, 300);
      INSERT INTO filler (bytes) VALUES (RANDOM_BYTES(@length));
    UNTIL goal - lsn() < 1000 END REPEAT;
    SET @rest = goal - lsn() - (lsn() - @before - @length);
    INSERT INTO filler (bytes) VALUES (RANDOM_BYTES(@rest));
    SELECT lsn();
  END"
# The server finishes its purge, and syncs the log. In a new log, an LSN is the offset in the file.
sleep 5
block=$(($(sql 'SELECT d.lsn()') / 4096))
goal=$(((block + 2) * 4096))
dd if="$redo" of=old bs=4096 skip="$block" count=1 status=none
timeout 60 strace -f -qq -o trace -P "$redo" -e trace=fsync,fdatasync -e inject=fsync,fdatasync:signal=KILL -p "$server" &
sleep 2
sql "BEGIN // CALL d.fill($goal) // INSERT INTO d.t VALUES (1) // COMMIT" >lsn 2>/dev/null && echo 'The server was not killed.' && exit 1
wait
reached "$goal"
dd if=old of="$redo" bs=4096 seek="$block" conv=notrunc status=none
start
show

sleep 5
sql "BEGIN // CALL d.fill($goal - $1) // DO SLEEP(60)" >lsn 2>/dev/null &
sleep 4
kill -9 "$server"
wait
reached $((goal - $1))
echo "The server was killed at LSN $(cat lsn)."
start
show
