# Sets up the remote host for the test `remote.sh`: a Docker engine, an SSH server, and a user who may use sudo. The script runs
# in namespaces of its own. The network device `far` is this host's end of a veth pair that `remote.sh` creates. `$live` and
# `$examples` come from common.sh.
. "$(dirname "$0")/common.sh"
ip link set lo up
ip address add 10.75.0.2/24 dev far
ip link set far up

host_key=$(cat /run/host.key) user_key=$(cat /run/user.key.pub)
mount -t tmpfs -o mode=755 none /run
mkdir -p /run/{sshd,engine,tester/shop,tester/.ssh}
(umask 077 && echo "$host_key" >/run/host.key)
echo "$user_key" >/run/tester/.ssh/authorized_keys
sed 's|image: .*|image: lab/etcd|' "$examples/docker-compose.yml" >/run/tester/shop/docker-compose.yml

# Adds a line to a private copy of a file in /etc.
add() {
  cp -p "/etc/$1" "/run/$1"
  echo "$2" >>"/run/$1"
  mount --bind "/run/$1" "/etc/$1"
}
add passwd 'tester:*:4242:65534::/run/tester:/bin/sh'
add sudoers 'tester ALL=(ALL) NOPASSWD: ALL'
add hosts "127.0.0.1 $(hostname)"
sh "$live/../engine.sh" inside /run/engine /usr/sbin/sshd -D -e -f /dev/null -h /run/host.key -o PasswordAuthentication=no || exit
