#!/bin/sh
# Repeats the bug with NATS's own client and strace. Run it as root, in an empty folder, with nats-server and nats on the PATH. The
# argument is the filesystem. With a second argument `error`, a sync fails and the process lives:
#
#   unshare --net --mount --pid --fork --kill-child --mount-proc sh by-hand.sh ext4
#
# The power failure is a copy of the disk's image, which lacks what the kernel has not written yet.
set -eu
ip link set lo up
truncate -s 400M disk.img
"mkfs.$1" -q disk.img
mkdir disk
mount -o loop disk.img disk
printf '%s\n' 'listen: 127.0.0.1:4222' 'jetstream { store_dir: disk, sync_interval: always, max_file_store: 100M }' >conf
start() {
  nats-server -c conf -l log &
  server=$!
  until nats stream ls >/dev/null 2>&1; do kill -0 $server && sleep 0.2; done
}
last() { nats stream get S --last-for s 2>&1 | grep -e ^old -e ^new -e error; }
start
nats stream add S --subjects s --defaults >/dev/null
nats request s old >/dev/null 2>&1
sync -f disk # The server is no longer new.

# The process writes a message, and does not get to sync it.
how=${2:-kill} signal=:signal=KILL
[ "$how" = kill ] || signal=
strace -qq -o /dev/null -f -p $server -e trace=fsync -e inject=fsync:error=EIO$signal &
tracer=$!
sleep 1
nats request s new --timeout 1s >/dev/null 2>&1 || true
if [ "$how" = kill ]; then wait && start; else kill $tracer; fi
echo "after the $how: $(last)"
sleep 2
kill -9 $server
wait
cp --sparse=always disk.img copy.img
umount disk
mount -o loop copy.img disk
start
echo "after the power failure: $(last)"
