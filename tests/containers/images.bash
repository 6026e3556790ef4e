#!/bin/bash
# Writes NAME.tar, an image of a server of this machine, for each NAME in the arguments.
#   etcd, etcd-new    no shell, a user that is not root, and a volume
#   postgres          like the official image: its entry point starts as root, fills the volume, and changes the user
#   redis             the programs in the folder $REDIS, or else those of this machine
# shellcheck disable=SC2016
set -euo pipefail
image=$(dirname "$0")/image.sh
pg=/usr/lib/postgresql/15

etcd() {
  SETTINGS='"Entrypoint": ["etcd"], "User": "1001", "Volumes": { "/var/lib/etcd": {} },' \
    FILL='install -d -o 1001 -m 700 var/lib/etcd' "$image" "lab/$1" '["--version"]' etcd etcdctl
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

redis() {
  SETTINGS='"WorkingDir": "/data", "Volumes": { "/data": {} },' MORE_PATH=${REDIS:+:$REDIS} \
    "$image" lab/redis '["redis-server"]' "${REDIS:+$REDIS/}"redis-{server,cli}
}

for name; do "${name%-*}" "$name" >"$name.tar"; done
