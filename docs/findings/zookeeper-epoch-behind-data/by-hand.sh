#!/bin/sh
# Repeats the bug with ZooKeeper's own client, strace and default settings. Run it as root, in an empty folder. The argument is the
# folder of the jars:
#
#   unshare --net --pid --fork --kill-child --mount-proc sh by-hand.sh /opt/zookeeper/lib
set -eu
jars=$1
# Starts the server $1, under the command that follows, if any.
start() {
  n=$1 && shift
  "$@" java -cp "$jars/*" org.apache.zookeeper.server.quorum.QuorumPeerMain "$n.cfg" >"$n.log" 2>&1 &
}
create() { timeout 60 java -cp "$jars/*" org.apache.zookeeper.ZooKeeperMain -waitforconnection -server "127.0.0.1:218$1" create "$2" 2>&1 | grep '^Created'; }
ip link set lo up
servers=
for n in 1 2 3; do
  mkdir "$n" && echo "$n" >"$n/myid"
  printf '%s\n' admin.enableServer=false initLimit=10 syncLimit=5 "dataDir=$PWD/$n" "clientPort=218$n" >"$n.cfg"
  for peer in 1 2 3; do echo "server.$peer=127.0.0.1:288$peer:388$peer"; done >>"$n.cfg"
  start "$n"
  servers="$servers $!"
done
create 3 /a
for server in $servers; do kill "$server"; done
wait

# Server 3 misses an election, and a write of the new epoch.
start 1
start 2
create 1 /b

# It catches up, and dies before it records the new epoch.
start 3 timeout 60 strace -qq -o /dev/null -f -P "$PWD/3/version-2/currentEpoch.tmp" -e trace=openat -e inject=openat:error=EIO:signal=KILL
wait $! || true
grep -o 'Getting a .*' 3.log

start 3 timeout 20
wait $! || echo "exit status $?"
grep -m 1 'older than the last zxid' 3.log
