#!/bin/bash
# Writes NAME.tar, an image of a server of this machine, for each NAME in the arguments.
#   etcd, etcd-new    no shell, a user that is not root, and a volume
#   shell             etcd with a shell
#   postgres          like the official image: its entry point starts as root, fills the volume, and changes the user
#   leaky             has secrets, and prints them, its variables and /mounted, also into its volume; then runs etcd, but only once
#   redis             the programs in the folder $REDIS, or else those of this machine
# shellcheck disable=SC2016
set -euo pipefail
image=$(dirname "$0")/image.sh
pg=/usr/lib/postgresql/15

etcd() {
  SETTINGS='"Entrypoint": ["etcd"], "User": "1001", "Volumes": { "/var/lib/etcd": {} },' \
    FILL='install -d -o 1001 -m 700 var/lib/etcd' "$image" "lab/$1" '["--version"]' etcd etcdctl
}

shell() {
  SETTINGS='"Volumes": { "/data": {} },' "$image" lab/shell '["sh"]' sh etcd etcdctl setsid sleep getent
}

postgres() {
  export ENTRY_POINT='#!/bin/sh
set -e
data=/var/lib/postgresql/data
if [ "$(id -u)" = 0 ]; then chown postgres $data /run/postgresql; exec setpriv --reuid postgres --regid postgres --init-groups "$0" "$@"; fi
if [ ! -s $data/PG_VERSION ]; then
  echo "$POSTGRES_PASSWORD" >/tmp/password
  initdb -D $data --pwfile /tmp/password --no-locale
  echo "host all all all scram-sha-256" >>$data/pg_hba.conf
  sync $data/pg_hba.conf
fi
exec "$@" -D $data -c listen_addresses="*"'
  SETTINGS='"Entrypoint": ["entry-point"], "StopSignal": "SIGINT", "Volumes": { "/var/lib/postgresql/data": {} },' MORE_PATH=:$pg/bin \
    FILL='echo "$ENTRY_POINT" >usr/bin/entry-point && chmod +x usr/bin/entry-point && ln -s usr/bin bin && chmod 1777 tmp
      mkdir -p run/postgresql var/lib/postgresql/data && ln -s /run var/run
      cp -r --parents /usr/share/postgresql/15 /usr/share/zoneinfo .
      printf "root:x:0:0::/root:\npostgres:x:999:999::/var/lib/postgresql:\n" >etc/passwd && echo postgres:x:999: >etc/group' \
    "$image" lab/postgres '["postgres"]' sh id chown setpriv sync $pg/bin/{postgres,initdb,pg_basebackup,psql} $pg/lib/{plpgsql,dict_snowball,libpqwalreceiver}.so
}

leaky() {
  export ENTRY_POINT='#!/bin/sh
{ echo "$@"; env; grep -rh "" /mounted; } | tee -a /data/told
sync /data/told /data
[ ! -e /data/member ] || exit 1
# The log has 128 MB, which would make the archive slow to search.
exec etcd --data-dir /data --wal-dir /dev/shm/wal --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://db:2379'
  SETTINGS='"Entrypoint": ["entry-point"], "Volumes": { "/data": {} },' MORE_ENV=', "DB_PASSWORD=pl4nted-4", "BACKUP=s3://me:pl4nted-5@nowhere"' \
    FILL='echo "$ENTRY_POINT" >usr/bin/entry-point && chmod +x usr/bin/entry-point && ln -s usr/bin bin' \
    "$image" lab/leaky '["--token", "pl4nted-6"]' sh env grep tee sync etcd
}

redis() {
  SETTINGS='"WorkingDir": "/data", "Volumes": { "/data": {} },' MORE_PATH=${REDIS:+:$REDIS} \
    "$image" lab/redis '["redis-server"]' "${REDIS:+$REDIS/}"redis-{server,cli} sh
}

for name; do "${name%-*}" "$name" >"$name.tar"; done
