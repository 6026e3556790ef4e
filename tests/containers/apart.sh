#!/bin/sh
# Runs a command in isolation, with its own processes, networks, firewall, mounts and /run. No route leads out of these networks,
# and all processes that the command starts are killed when the command ends. The exported variable GROUP names the control group
# in which the command should put its containers.
set -eu
export PATH="$PATH:/usr/sbin:/sbin"
GROUP=schism-test-$(od -An -N4 -tx4 /dev/urandom | tr -d ' ')
export GROUP
# Ends the command, and removes the empty control groups that containers leave behind.
clean() {
  [ -z "$command" ] || { kill -KILL "$command"; sleep 2; }
  for group in /sys/fs/cgroup/*/"$GROUP" /sys/fs/cgroup/"$GROUP"; do
    [ ! -d "$group" ] || find "$group" -depth -type d -exec rmdir {} \; 2>/dev/null || true
  done
}
# The shell stays as PID 1 of the namespace, because that process must reap orphans.
unshare --fork --kill-child=KILL --pid --mount-proc --net --ipc --uts --propagation private sh -ec '
  mount -t tmpfs -o mode=755 none /run
  mount -t tmpfs none /dev/shm
  mkdir /run/lock
  ip link set lo up
  "$@" || exit' apart "$@" &
command=$!
trap clean EXIT
trap 'exit 130' HUP INT TERM
code=0
wait $command || code=$?
command=
exit $code
