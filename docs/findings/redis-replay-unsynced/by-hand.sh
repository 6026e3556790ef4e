#!/bin/sh
# Repeats the bug with the server's own client and strace. Run it as root, in an empty folder, with the server and its client on the PATH.
# The arguments are `redis` or `valkey`, and the filesystem. With a third argument, `sync`, the script adds the missing sync:
#
#   unshare --net --mount --pid --fork --kill-child --mount-proc sh by-hand.sh redis ext4
#
# The power failure is a copy of the disk's image, which lacks what the kernel has not written yet.
set -eu
system=$1
truncate -s 400M disk.img
"mkfs.$2" -q disk.img
mkdir disk
mount -o loop disk.img disk
cli() { "$system-cli" -s socket --no-raw "$@"; }
start() {
  "$system-server" --port 0 --unixsocket "$PWD/socket" --dir disk --logfile "$PWD/log" --appendonly yes --appendfsync always &
  server=$!
  until [ "$(cli ping 2>&1)" = PONG ]; do kill -0 $server && sleep 0.2; done
}
start
cli set key old
sync -f disk # The server is no longer new.

# The process dies after it has written a command to its file, and before it syncs it.
strace -qq -o /dev/null -f -p $server -e trace=fdatasync -e inject=fdatasync:error=EIO:signal=KILL &
sleep 1
cli set key new || true
wait

start
[ "${3:-}" != sync ] || sync disk/appendonlydir/*
echo "after the kill: $(cli get key)"
sleep 3
kill -9 $server
wait
cp --sparse=always disk.img copy.img
umount disk
mount -o loop copy.img disk
start
echo "after the power failure: $(cli get key)"
