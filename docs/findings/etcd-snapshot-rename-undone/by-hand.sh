#!/bin/sh
# Repeats the bug with etcdctl. Run it as root, in an empty folder, with etcd and etcdctl on the PATH. The argument is the filesystem:
#
#   unshare --net --mount --pid --fork --kill-child --mount-proc sh by-hand.sh ext4
#
# With MEND=1, the script makes the missing sync.
# The power failure is a copy of the disk's image, which lacks what the kernel has not written yet.
set -eu
ip link set lo up
truncate -s 1G disk.img
"mkfs.$1" -q disk.img
mkdir disk
mount -o loop disk.img disk
start() {
  etcd --name "n$1" --data-dir "$2" --snapshot-count 100 --snapshot-catchup-entries 10 \
    --listen-client-urls "http://127.0.0.1:700$1" --advertise-client-urls "http://127.0.0.1:700$1" \
    --listen-peer-urls "http://127.0.0.1:800$1" --initial-advertise-peer-urls "http://127.0.0.1:800$1" \
    --initial-cluster n1=http://127.0.0.1:8001,n2=http://127.0.0.1:8002,n3=http://127.0.0.1:8003 >>"n$1.log" 2>&1 &
}
ask() {
  node=$1 && shift
  for _ in $(seq 20); do etcdctl --endpoints "127.0.0.1:700$node" "$@" 2>/dev/null && return; sleep 0.5; done
  return 1
}
start 1 n1
start 2 n2
start 3 disk/n3
for _ in $(seq 20); do ask 3 put k old >/dev/null; done
kill $!
wait $! || true
sync -f disk

# n3 misses so much that it needs a snapshot.
ask 1 put k new >/dev/null
for _ in $(seq 250); do ask 1 put other value >/dev/null; done
start 3 disk/n3
timeout 60 sh -c 'until grep -q "closed old backend" n3.log; do sleep 0.05; done'
[ -z "${MEND:-}" ] || sync disk/n3/member/snap
kill -9 $!
wait $! || true
cp --sparse=always disk.img copy.img
umount disk
mount -o loop copy.img disk

ls disk/n3/member/snap
start 3 disk/n3
for node in 1 2 3; do echo "n$node: k is $(ask $node get k --consistency=l --print-value-only)"; done
grep 'snapshot backend' n3.log | tail -n 1
