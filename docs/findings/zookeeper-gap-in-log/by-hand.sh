#!/bin/sh
# Repeats the bug with ZooKeeper's own client and strace, on ext4. Run it as root, in an empty folder. The argument is the folder of
# the jars. With a second argument, `empty`, the server dies at the first sync of a new log:
#
#   unshare --net --mount --pid --fork --kill-child --mount-proc sh by-hand.sh /opt/zookeeper/lib
#
# The power failure is a copy of the disk's image, which lacks what the kernel has not written yet.
set -eu
jars=$1
zk() { exec java -cp "$jars/*" "$@"; }
client() { (zk org.apache.zookeeper.ZooKeeperMain -waitforconnection -server 127.0.0.1:2181 "$@") 2>&1 | grep -e '^Created' -e '^\[a'; }
start() {
  zk org.apache.zookeeper.server.ZooKeeperServerMain zoo.cfg >"$1.log" 2>&1 &
  server=$!
}
ip link set lo up
truncate -s 600M disk.img
mkfs.ext4 -q disk.img
mkdir disk
mount -o loop disk.img disk
printf '%s\n' admin.enableServer=false "dataDir=$PWD/disk" clientPort=2181 >zoo.cfg

start first
client create /a
if [ "${2:-}" = empty ]; then
  kill "$server"
  wait "$server" || true
  start again
  until grep -qs 'Using checkIntervalMs' again.log; do kill -0 "$server" && sleep 0.2; done
fi
sync -f disk # The server is no longer new.

# The process dies after it has written a transaction to its log, and before it syncs it. That transaction opens a session.
strace -qq -o /dev/null -f -p "$server" -e trace=fdatasync -e inject=fdatasync:error=EIO:signal=KILL &
sleep 2
client create /b >/dev/null &
wait "$server" || true

# The server replays that transaction, and begins a new log. The client that waited now creates /b.
start second
until grep -qs 'Creating new log file' second.log; do kill -0 "$server" && sleep 0.2; done
sleep 2
kill -9 "$server"
wait "$server" || true
cp --sparse=always disk.img copy.img
umount disk
mount -o loop copy.img disk

wc -c disk/version-2/*
start third
sleep 15
grep -m 1 -A 2 -e 'out of order' -e '^java.io.EOFException' third.log || client ls /
