#!/bin/sh
# Repeats the bug with etcdctl. Run it as root, in an empty folder, with etcd, etcdctl and strace on the PATH:
#
#   unshare --net --mount --pid --fork --kill-child --mount-proc sh by-hand.sh
set -eu
ip link set lo up
# The first start is killed when it syncs `member`, into which it has just renamed its new log.
timeout 20 strace -f -o /dev/null -P "$PWD/data/member" -e inject=fsync:signal=KILL etcd --data-dir "$PWD/data" >first.log 2>&1 || true
ls data/member/wal
etcd --data-dir "$PWD/data" >second.log 2>&1 &
sleep 15
grep -o 'newRaft[^"]*' second.log
etcdctl put k v 2>&1 | tail -n 1
