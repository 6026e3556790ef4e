#!/usr/bin/env bash
# Starts three test nodes and a jump host, and runs a command that can reach them over SSH. The nodes run a different Linux
# distribution from this machine. The nodes and the command run in private network and PID namespaces. When the command ends, all
# other processes in these namespaces are killed.
#   cluster.sh ROOT ETCD COMMAND...      ROOT is the root filesystem of a node; the folder ETCD has static builds of etcd and etcdctl
# The command reaches the nodes as a user would. ~/.ssh/config has the aliases db1, db2 and db3, with host names, a port and a
# user. db3 is behind a fourth node, the jump host db4. Only an SSH agent has the key, and known_hosts is hashed.
set -euo pipefail
if [ $$ != 1 ]; then
  exec setpriv --bounding-set -sys_time,-sys_boot unshare --fork --kill-child --pid --mount-proc --net --propagation private "$0" "$@"
fi
root=$1 etcd=$2
shift 2
mount -t tmpfs -o mode=755 none /run
export HOME=/run/home SSH_AUTH_SOCK=/run/agent
mkdir -p $HOME/.ssh
ssh-keygen -q -t ed25519 -N '' -f $HOME/key
ssh-agent -a $SSH_AUTH_SOCK >/dev/null
ssh-add -q $HOME/key
rm $HOME/key

echo "127.0.0.1 localhost $HOSTNAME" >/run/hosts
for n in 1 2 3 4; do echo "10.78.0.$n db$n.test"; done >>/run/hosts
mount --bind /run/hosts /etc/hosts
ip link set lo up
ip link add switch up type bridge
ip address add 10.78.0.254/24 dev switch
for n in 1 2 3 4; do
  ip netns add db$n
  ip link add db$n up master switch type veth peer name eth0 netns db$n
  printf '%s\n' 'link set lo up' 'link set eth0 up' "address add 10.78.0.$n/24 dev eth0" | ip -n db$n -batch -
  nsenter --net=/run/netns/db$n unshare --fork --pid --mount --ipc --cgroup \
    "$(dirname "$0")/node.sh" "$root" /run/db$n "$etcd" >/run/db$n.log 2>&1 &
done

for n in 1 2 3 4; do
  until ssh-keyscan -H -t ed25519 -p 2222 db$n.test 2>/dev/null | grep . >>$HOME/.ssh/known_hosts; do
    [ $SECONDS -lt 60 ] || { echo "db$n did not boot:" && cat /run/db$n.log && exit 1; }
    sleep 0.3
  done
done
cat >$HOME/.ssh/config <<END
Host db3
  ProxyJump db4
Host db?
  HostName %h.test
  Port 2222
  User $([ -x "$root/usr/bin/sudo" ] && echo admin || echo root)
  UserKnownHostsFile $HOME/.ssh/known_hosts
END
"$@"
