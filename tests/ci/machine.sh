#!/bin/sh
# Makes a fresh machine for a job, prints `ready`, and keeps the machine until standard input ends. Run it as process 1 of new
# namespaces. The machine has the packages of this one, but no schism, no network and none of the users' files. Its changes stay in
# memory. It has a user `runner` with sudo, whose home is $1: the only folder that it shares with this machine. If that folder has a file
# like-ubuntu-26.04, the machine has sudo-rs and uutils, which `.ci/run nightly` installs.
set -eu
PATH=/usr/sbin:/usr/bin:/sbin:/bin
home=$1
mount -t tmpfs none /mnt
mkdir /mnt/upper /mnt/work /mnt/root
mount -t overlay -o lowerdir=/,upperdir=/mnt/upper,workdir=/mnt/work none /mnt/root
cd /mnt/root
rm -f usr/bin/schism usr/local/bin/schism
if [ -e "$home/like-ubuntu-26.04" ]; then
  install -m 4755 /opt/schism-sudo-rs/bin/sudo usr/bin/sudo
  for program in /usr/lib/cargo/bin/coreutils/*; do
    for folder in usr/bin usr/sbin; do
      [ ! -e "$folder/${program##*/}" ] || ln -sf "$program" "$folder/${program##*/}"
    done
  done
fi
mount --rbind /dev dev
mount --rbind /sys sys
mount -t proc none proc
for empty in root home opt run; do mount -t tmpfs -o mode=755 none $empty; done
for empty in tmp dev/shm; do mount -t tmpfs none $empty; done
mkdir -p run/lock ".$home"
mount --bind "$home" ".$home"
pivot_root . mnt
umount -l /mnt
ip link set lo up
useradd --non-unique --uid 1101 --home-dir "$home" --no-create-home --no-log-init runner
echo 'runner ALL=(ALL) NOPASSWD:ALL' >/etc/sudoers.d/runner
echo 'Defaults !fqdn' >>/etc/sudoers.d/runner
chown -R runner: "$home"
echo ready
# The shell reaps orphans while it waits.
cat >/dev/null
