#!/bin/sh
# Repeats the bug with NATS's own client. Run it as root, in an empty folder, with nats-server, nats and jq on the PATH. The argument is
# the number of messages that the old leader gets without a majority:
#
#   unshare --net --mount --pid --fork --kill-child --mount-proc sh by-hand.sh 20
set -eu
ip link set lo up
start() {
  nats-server -js -sd "n$1" -n "n$1" -a 127.0.0.1 -p "422$1" -P "n$1.pid" -l "n$1.log" --cluster_name c --cluster "nats://127.0.0.1:622$1" \
    --routes nats://127.0.0.1:6221,nats://127.0.0.1:6222,nats://127.0.0.1:6223 &
}
end() { kill -9 "$(cat "n$1.pid")"; }
on() { node=$1 && shift && nats -s "127.0.0.1:422$node" --timeout 2s "$@" 2>/dev/null; }
# Prints the number of the stream's leader, once it has one.
leader() { until on "$1" stream info S --json | jq -er '.cluster.leader // empty | ltrimstr("n")'; do sleep 0.5; done; }
for n in 1 2 3; do start $n; done
until on 1 stream add S --subjects s --replicas 3 --defaults >/dev/null; do sleep 0.5; done
old=$(leader 1) a=$((old % 3 + 1)) b=$(((old + 1) % 3 + 1))

# The leader logs entries that nobody else gets. The others then elect a leader, and log more entries than that.
end $a
end $b
on "$old" pub s lost --count "$1" --sleep 20ms >/dev/null
end "$old"
start $a
start $b
leader $a >/dev/null
on $a pub s kept --count $(($1 + 50)) --sleep 20ms >/dev/null

start "$old"
began=$(date +%s)
until on $a stream info S --json | jq -e ".cluster.replicas[] | select(.name == \"n$old\") | .current and (.lag | not)" >/dev/null; do sleep 0.5; done
echo "the old leader has caught up after $(($(date +%s) - began)) s"
grep -m 1 'Expected first' "n$old.log" || true
