#!/usr/bin/env bash
# Boots a test node, as PID 1 of new namespaces. $1 is its root filesystem, which stays unchanged, and $2 is a folder for an overlay
# that receives all writes. The folder $3 has the programs etcd and etcdctl. The node accepts SSH logins on port 2222 with the key
# $HOME/key.pub.
set -euo pipefail
[ $$ = 1 ] || { echo "only tests/hosts/cluster.sh may start this" >&2; exit 2; }
mkdir -p "$2"/{changes,work,root}
mount -t overlay -o "lowerdir=$1,upperdir=$2/changes,workdir=$2/work" none "$2/root"
cd "$2/root"
mount -t proc none proc
for folder in dev run sys; do mount -t tmpfs -o mode=755 none $folder; done
cp -a /dev/{null,zero,random,urandom,fuse,fd,stdin} dev
# The fault `fill` needs a small disk for the data, and `freeze` needs control groups.
mount -t tmpfs -o mode=755,size=400m none var/lib
mkdir -p sys/fs/cgroup/freezer
if [ -d /sys/fs/cgroup/freezer ]; then
  mount -t cgroup -o freezer none sys/fs/cgroup/freezer
else
  mount -t cgroup2 none sys/fs/cgroup
fi
cp /etc/hosts etc
cp "$3"/{etcd,etcdctl} usr/bin
cp "$HOME/key.pub" run
mkdir old
pivot_root . old
PATH=/usr/sbin:/usr/bin:/sbin:/bin
umount -l /old

# This shell remains PID 1, and reaps orphans.
if [ -x /usr/sbin/dropbear ]; then
  install -D -m 600 /run/key.pub /root/.ssh/authorized_keys
  dropbearkey -t ed25519 -f /etc/dropbear/dropbear_ed25519_host_key
  dropbear -F -E -W 1048576 -p 2222 &
else
  useradd -m -p '*' admin
  echo 'admin ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/admin
  install -D -o admin -m 600 /run/key.pub /home/admin/.ssh/authorized_keys
  mkdir /run/sshd
  /usr/sbin/sshd -D -e -p 2222 &
fi
wait
