#!/bin/sh
# Repeats the bug with etcd's own client. Only --snapshot-count differs from the defaults. Run it as root, in an empty folder, with
# etcd and etcdctl on the PATH:
#
#   unshare --net --pid --fork --kill-child --mount-proc sh by-hand.sh
#
# With the argument `later`, one more write follows the snapshot, and nothing is lost.
set -eu
export ETCDCTL_API=3
start() {
  for n; do
    etcd --name "n$n" --data-dir "$n" --snapshot-count 5 \
      --listen-client-urls "http://127.0.0.$n:2379" --advertise-client-urls "http://127.0.0.$n:2379" \
      --listen-peer-urls "http://127.0.0.$n:2380" --initial-advertise-peer-urls "http://127.0.0.$n:2380" \
      --initial-cluster n1=http://127.0.0.1:2380,n2=http://127.0.0.2:2380,n3=http://127.0.0.3:2380 >>"$n.log" 2>&1 &
    echo $! >"$n.pid"
  done
}
stop() { for n; do kill -9 "$(cat "$n.pid")"; done; }
on() { at=$1 && shift && etcdctl --endpoints "127.0.0.$at:2379" --command-timeout 15s "$@"; }
snapshots() { find 1/member/snap -name '*.snap' | sort | tail -n 1; }
ip link set lo up
start 1 2 3
on 1 put first 1
id=$(on 1 endpoint status | cut -d, -f2 | tr -d ' ')
for member in 2 3; do on "$member" move-leader "$id" 2>/dev/null || true; done

# The leader n1 logs writes that nobody else gets.
stop 2 3
for i in $(seq 30); do timeout 2 etcdctl --endpoints 127.0.0.1:2379 put "unanswered$i" 1 2>/dev/null & done
sleep 3
stop 1

# n3 gets an entry of a newer term, and then misses everything.
start 2 3
on 3 put second 1
stop 3

# n2 replaces the end of n1's log with fewer entries. The last of them makes n1 take a snapshot.
start 1
on 1 get second >/dev/null
sleep 1
before=$(snapshots)
for i in $(seq 8); do
  echo "acknowledged$i: $(on 1 put "acknowledged$i" 1)"
  sleep 0.5
  [ "$(snapshots)" = "$before" ] || break
done
[ "${1:-}" != later ] || on 1 put later 1
stop 1 2
sleep 1

# The replaced entries are back in n1's log, so it votes for n3.
start 1 3
sleep 5
grep -o 'term: [0-9]*, commit.*lastterm: [0-9]*' 1.log | tail -n 1
start 2
for i in $(seq 12); do on 3 put "further$i" 1 --command-timeout 1s >/dev/null 2>&1 || true; done
for member in 1 2 3; do echo "n$member has: $(on "$member" get acknowledged --prefix --keys-only --command-timeout 3s 2>&1 | tr -s '\n' ' ')"; done
grep -m 1 '^panic' ./*.log || true
