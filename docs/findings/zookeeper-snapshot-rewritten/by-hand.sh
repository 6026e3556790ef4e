#!/bin/sh
# Repeats the bug with ZooKeeper's own client, strace and default settings. Run it as root, in an empty folder. The argument is the
# folder of the jars:
#
#   unshare --net --pid --fork --kill-child --mount-proc sh by-hand.sh /opt/zookeeper/lib
#
# With the second argument `openat`, the kill comes one system call earlier, and nothing is lost.
set -eu
jars=$1 call=${2:-write}
# Starts the server $1, under the command that follows, if any.
start() {
  n=$1 && shift
  rm -f "$n.log"
  "$@" java -cp "$jars/*" org.apache.zookeeper.server.quorum.QuorumPeerMain "$n.cfg" >"$n.log" 2>&1 &
  echo $! >"$n.pid"
}
ended() { wait "$(cat "$1.pid")" || true; }
stop() { kill "$(cat "$1.pid")" && ended "$1"; }
logs() { timeout 60 sh -c "until grep -qs '$2' $1.log; do sleep 0.2; done"; }
serves() { logs "$1" ' - broadcast'; }
client() { { cat && echo quit; } | timeout 60 java -cp "$jars/*" org.apache.zookeeper.ZooKeeperMain -waitforconnection -server "127.0.0.1:218$1" 2>&1; }
ip link set lo up
for n in 1 2 3; do
  mkdir "$n" && echo "$n" >"$n/myid"
  printf '%s\n' admin.enableServer=false initLimit=10 syncLimit=5 "dataDir=$PWD/$n" "clientPort=218$n" >"$n.cfg"
  for peer in 1 2 3; do echo "server.$peer=127.0.0.1:288$peer:388$peer"; done >>"$n.cfg"
done
start 1 && start 2 && serves 2
start 3 && serves 3
echo 'create /a' | client 3 | grep '^Created'

# Server 3 misses so many writes that it needs a snapshot. For that, server 2 must have begun another log file, as it does at a restart.
stop 3
stop 2
start 2 && serves 2
echo "acknowledged: $(seq -f 'create /a/%g' 600 | client 2 | grep -c '^Created')"

# It gets one from server 2, in an epoch that server 1 misses.
stop 1
stop 2
start 2 && logs 2 'highest zxid'
snapshot=$PWD/3/version-2/snapshot.$(sed -n 's/.*highest zxid is 0x\([0-9a-f]*\).*/\1/p' 2.log)
start 3 timeout 90 strace -qq -o /dev/null -f -P "$snapshot" -e "trace=$call" -e "inject=$call:error=EIO:signal=KILL"
serves 2
grep -o 'Getting a .*' 3.log
wc -c "$snapshot"

# It is elected, and dies while it writes that file again.
stop 2
start 1
ended 3
wc -c "$snapshot"

# It has the newest epoch, so it is elected again.
start 3 && serves 1
start 2 && serves 2
grep -o 'Truncating log .*\|Getting a .*' 1.log 2.log
for n in 1 2 3; do echo "server $n: $(printf 'sync /a\nstat /a\n' | client "$n" | grep numChildren)"; done
