#!/bin/sh
# Runs a command with its own Docker engine, which ends with the command. $1 is the folder for the engine's files, and the other
# arguments are the command. The engine has its own processes, networks, firewall and mounts, separate from those of the machine.
# The engine starts with one image, lab/etcd, which is built from this machine's etcd and the libraries that etcd needs.
set -eu
here=$(dirname "$0")
# The script runs itself again, with the extra argument `inside`, in the namespaces that apart.sh creates. apart.sh also sets
# $GROUP, the name of the cgroup for the containers.
[ "$1" = inside ] || exec "$here/apart.sh" sh "$0" inside "$@"
folder=$2
shift 2
export DOCKER_HOST=unix:///run/docker.sock
dockerd --data-root "$folder/data" --exec-root /run/docker -H "$DOCKER_HOST" --pidfile /run/docker.pid --bridge none \
  --cgroup-parent "/$GROUP" >"$folder/dockerd.log" 2>&1 </dev/null &
looks=0
until docker version >/dev/null 2>&1; do
  looks=$((looks + 1))
  [ $looks -le 300 ] || { tail -n 5 "$folder/dockerd.log" >&2; exit 1; }
  sleep 0.1
done
"$here/image.sh" lab/etcd '["etcd"]' etcd | docker load >/dev/null
"$@"
