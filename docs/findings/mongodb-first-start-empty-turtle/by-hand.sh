#!/bin/sh
# Repeats the bug without any client. Run it as root, in an empty folder, with mongod and strace on the PATH:
#
#   unshare --net --mount --pid --fork --kill-child --mount-proc sh by-hand.sh
set -eu
ip link set lo up
mkdir data
# The first start is killed when it has created WiredTiger.turtle.set, and is about to write to it.
timeout 20 strace -f -o /dev/null -P "$PWD/data/WiredTiger.turtle.set" -e inject=write,pwrite64:error=EIO:signal=KILL \
  mongod --dbpath "$PWD/data" >first.log 2>&1 || true
wc -c data/WiredTiger.turtle*
for start in second third; do
  timeout 8 mongod --dbpath "$PWD/data" >$start.log 2>&1 || true
  echo "the $start start: $(grep -o -m 1 -e 'fatal turtle file read error' -e 'Waiting for connections' $start.log)"
done
