#!/usr/bin/env bash
# Injects faults into etcd or Redis on the nodes of cluster.sh. Checks that every fault took effect, was healed, and left nothing
# behind. Together, the runs for etcd and Redis cover every kind of fault that these nodes support.
#   faults.sh SCHISM etcd|redis
set -euo pipefail
schism=$1 system=$2
faults=(
  partition '{ partition: { how: reject } }' '{ partition: { protocol: udp } }' '{ partition: { flap: 500ms } }'
  '{ packets: { delay: 100ms } }' wan kill terminate pause freeze crash-loop rolling-restart
  '{ clock: { how: ahead } }' '{ clock: { how: drift } }' '{ cpu: { threads: 1, nice: 19 } }' '{ memory: { megabytes: 50 } }'
)
case $system in
  etcd) target='{ adapter: etcd, upgrade_to: ./etcd/bin }' faults+=(move-leader maintenance membership upgrade@n3 fill@n2 kill@n2) ;;
  redis) target='{ adapter: redis, topology: cluster, flush: commit }' faults+=('{ disk: { how: slow } }' lose-unsynced) ;;
esac
# These faults may crash a server. So they all hit n2, and each is followed by a kill fault on n2. Healing the kill fault starts the
# server again. The chunks are small, because Redis has written only a few kilobytes.
for fault in descriptors@n2 read-only@n2 '{ corrupt: { at: n2, chunk: 4096 } }'; do faults+=("$fault" kill@n2); done
{
  echo "target: $target"
  echo 'cluster: { nodes: [db1, db2, db3] }'
  echo "run: { time: $((${#faults[@]} * 8))s, rate: 20/s, op_timeout: 1s, settle: 60s }"
  echo 'schedule:'
  echo '  sequence:'
  printf '    - { inject: %s, for: 1s }\n    - { rest: 2s }\n' "${faults[@]}"
} >"$system.yaml"
"$schism" run "$system.yaml" --progress none

for step in verify heal-verify; do
  seen=$(grep -c "\"step\":\"$step\",\"ok\":true" runs/latest/faults.jsonl)
  [ "$seen" = ${#faults[@]} ] || { echo "$step: only $seen of ${#faults[@]} faults"; exit 1; }
done
for node in db1 db2 db3; do
  left=$(ssh -F "$HOME/.ssh/config" $node 'ls /run /var/lib /var/tmp; cat /proc/mounts')
  ! grep schism <<<"$left" || { echo "the leftovers listed above are still on $node"; exit 1; }
done
