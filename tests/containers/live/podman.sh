#!/bin/bash
# Tests schism against three etcd containers in a private Podman instance. Needs root.
#   podman.sh SCHISM FOLDER
# common.sh explains the arguments. It also defines `$live` and the functions `go_apart`, `needs`, `verdicts`, `cuts`, `orphaned`
# and `fail`.
. "$(dirname "$0")/common.sh"
go_apart "$@"
needs podman runc etcd jq nft iptables /usr/lib/podman/{netavark,aardvark-dns}

# Podman has no daemon, so private storage and configuration directories are enough to isolate this instance from the host's.
mount -t tmpfs none /var/lib
mount -t tmpfs none /etc/containers
echo '{ "default": [{ "type": "insecureAcceptAnything" }] }' >/etc/containers/policy.json
cat >/etc/containers/containers.conf <<END
[engine]
# crun refuses machines that have both versions of control groups.
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
[network]
network_backend = "netavark"
END
"$live/../image.sh" localhost/etcd '["etcd"]' etcd | podman load --quiet
podman network create members
for n in 1 2 3; do
  podman run --detach --pull never --name n$n --network members --publish ${n}2379:2379 --cgroup-parent "/$GROUP" --ulimit host \
    localhost/etcd etcd --name n$n --data-dir /var/lib/etcd --initial-cluster n1=http://n1:2380,n2=http://n2:2380,n3=http://n3:2380 \
    --listen-peer-urls http://0.0.0.0:2380 --initial-advertise-peer-urls http://n$n:2380 \
    --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://n$n:2379
done

# Prints the nftables tables of all containers. `cuts` calls this function to count the tables that partitions have created.
tables() { for network in /run/netns/*; do nsenter --net="$network" nft list tables; done; }

verdicts --podman n1 n2 n3
cuts 0 || fail "partition rules were left behind: $(tables)"
for event in kill pause unpause; do
  [ "$(podman events --stream=false --filter event=$event | wc -l)" = 2 ] || fail "expected exactly two $event events from Podman, one for each run"
done
orphaned --podman n1 n2 n3
echo "Podman: all checks passed"
