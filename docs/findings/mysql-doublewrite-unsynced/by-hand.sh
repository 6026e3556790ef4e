#!/bin/sh
# Repeats the bug with MySQL's own client, on ext4 or XFS. Run it as root, in an empty folder, with MySQL's programs on the PATH. It needs
# Debian's python3-fusepy. The arguments are the filesystem, and further settings of the server:
#
#   unshare --net --mount --pid --fork --kill-child --mount-proc sh by-hand.sh ext4
#
# The filesystem lies on a loop device whose file acts as a disk with a volatile write cache. That disk keeps all that was flushed. When
# its power fails, it also keeps a random half of the cached sectors. A sector has 4 KB, and is never torn.
set -eu
filesystem=$1
shift
cat >drive.py <<'PYTHON'
import os, random, stat
from fusepy import FUSE, Operations

SECTOR, platter, cache = 4096, os.open("platter.img", os.O_RDWR), {}

class Drive(Operations):
    on = True

    def store(self, share):
        for at, data in cache.items():
            if random.random() < share:
                os.pwrite(platter, data, at)

    def has_power(self):
        if self.on and os.path.exists("off"):
            self.store(0.5)
            self.on = False
        return self.on

    def getattr(self, path, fh=None):
        return {"st_mode": stat.S_IFREG | 0o600, "st_nlink": 1, "st_size": os.fstat(platter).st_size}

    def read(self, path, size, start, fh):
        return b"".join(cache.get(at) or os.pread(platter, SECTOR, at) for at in range(start, start + size, SECTOR))

    def write(self, path, data, start, fh):
        assert start % SECTOR == 0 and len(data) % SECTOR == 0
        self.has_power()
        cache.update((start + at, data[at : at + SECTOR]) for at in range(0, len(data), SECTOR))
        return len(data)

    def fsync(self, path, datasync, fh):
        if self.has_power():
            self.store(1)
            cache.clear()

FUSE(Drive(), "drive", foreground=True, nothreads=True, big_writes=True)
PYTHON
sql() { mysql --no-defaults --socket="$PWD/socket" --user=root --batch --skip-column-names -e "$1"; }
run() { exec mysqld --no-defaults --user=root --datadir="$PWD/disk/data" --socket="$PWD/socket" --skip-networking --mysqlx=OFF "$@" 2>log; }
start() {
  run --innodb-buffer-pool-size=8M "$@" &
  server=$!
  for _ in $(seq 120); do
    sql 'DO 1' 2>/dev/null && return
    kill -0 "$server" 2>/dev/null || break
    sleep 0.5
  done
  echo 'The server does not start:'
  grep -e ERROR -e FATAL log | cut -c 1-300
  exit
}

truncate -s 2G platter.img
case $filesystem in
  ext4) mkfs.ext4 -q -b 4096 -E lazy_itable_init=0,lazy_journal_init=0 platter.img ;;
  xfs) mkfs.xfs -q -s size=4096 platter.img ;;
esac
mkdir disk
mount -o loop platter.img disk
(run --initialize-insecure)
start "$@"
sql 'CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY, n INT, pad CHAR(250)); SET cte_max_recursion_depth = 100000;
  INSERT INTO d.t WITH RECURSIVE r(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM r WHERE i < 100000) SELECT i, 0, "x" FROM r; SHUTDOWN'
wait "$server"
umount disk

touch drive
for failures in $(seq 0 40); do
  echo "after $failures power failures"
  /usr/bin/python3 drive.py &
  drive=$!
  until [ -s drive ]; do kill -0 "$drive" && sleep 0.1; done
  device=$(losetup --find --show --sector-size 4096 drive)
  mount "$device" disk
  losetup --detach "$device" # This takes effect when the filesystem is unmounted.
  start "$@"
  sql 'CHECK TABLE d.t'
  while sql 'UPDATE d.t SET n = n + 1 WHERE id % 50 = 0' 2>/dev/null; do :; done &
  clients=$!
  sleep "2.$(shuf -i 100-999 -n 1)"
  touch off
  sleep 0.5
  kill -9 "$server"
  wait "$server" "$clients" || true
  umount disk
  until umount drive 2>/dev/null; do sleep 0.2; done
  wait "$drive"
  rm off
done
