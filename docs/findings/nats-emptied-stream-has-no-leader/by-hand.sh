#!/bin/sh
# Repeats the bug with NATS's own client. Run it as root, in an empty folder, with nats-server and nats on the PATH. The argument is
# the filesystem. With a second argument `kill`, the servers are only killed, which does no harm:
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
start() {
  for n in 2 3 4; do
    cat >$n.conf <<END
server_name: n$n
listen: 127.0.0.1:422$n
jetstream { store_dir: disk/$n, sync_interval: always, max_file_store: 100M }
cluster { name: c, listen: 127.0.0.1:622$n, routes: [nats://127.0.0.1:6222, nats://127.0.0.1:6223, nats://127.0.0.1:6224] }
END
    nats-server -c $n.conf -l $n.log -P $n.pid &
  done
}
soon() { for _ in $(seq 60); do "$@" 2>/dev/null && return; sleep 1; done; return 1; }
publish() { nats request q "$1" --raw --timeout 1s | grep '"seq": *[1-9]'; }

start
soon nats stream add Q --subjects q --replicas 3 --retention work --defaults >/dev/null
nats consumer add Q C --pull --defaults >/dev/null
# After 8 MB, each server takes a snapshot of its Raft log.
nats request q "$(head -c 75000 /dev/urandom | base64 -w 0)" --count 90 --raw >/dev/null
sleep 2
sync -f disk

nats consumer next Q C --count 90 --raw >/dev/null
sleep 1
publish before
sleep 1
for n in 2 3 4; do kill -9 "$(cat $n.pid)"; done
wait
if [ "${2:-}" != kill ]; then
  cp --sparse=always disk.img copy.img
  umount disk
  mount -o loop copy.img disk
fi
wc -c disk/*/jetstream/*/streams/Q/msgs/*.blk
start
soon publish after || { echo 'the stream takes no more messages'; tail -n 3 2.log; }
