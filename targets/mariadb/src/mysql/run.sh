# Runs a MySQL server. If there is no data, creates it first. The arguments after those that are named here are settings, which
# override the script's own.
home=$1 port=$2 id=$3 address=$4 role=$5 members=$6
shift 6
PATH=$PATH:/usr/local/sbin:/usr/sbin:/usr/libexec
version=$(mysqld --no-defaults --version | sed 's/.* Ver \([0-9.]*\).*/\1/' | awk -F. '{ print $1 * 10000 + $2 * 100 + $3 }')
[ -n "$version" ] || exit 127
source=source replica=replica list=allowlist redo=--innodb-redo-log-capacity=64M
[ "$version" -ge 80030 ] || redo=--innodb-log-file-size=32M
[ "$version" -ge 80026 ] || source=master replica=slave
[ "$version" -ge 80022 ] || list=whitelist
# Some builds look for their plugins in the wrong folder.
plugins=$(readlink -f "$(command -v mysqld)") && plugins=${plugins%/*/*}/lib/plugin
[ ! -d "$plugins" ] || set -- --plugin-dir="$plugins" "$@"

case $role in
  group)
    [ "$version" -ge 80021 ] || set -- --binlog-checksum=NONE "$@"
    # Schism tells a member when to join, because one that joins by itself blocks for a minute if there is no group.
    set -- --plugin-load-add=group_replication.so --group-replication-start-on-boot=OFF --group-replication-autorejoin-tries=0 \
      --group-replication-local-address="$address:33061" --group-replication-group-seeds="$(echo "$members" | sed 's/,/:33061,/g'):33061" \
      "--group-replication-ip-$list=$members" --group-replication-member-expel-timeout=0 --group-replication-recovery-get-public-key=ON \
      --group-replication-recovery-reconnect-interval=1 --super-read-only=ON "$@"
    ;;
  semi-synchronous-primary)
    # After its timeout, the primary would commit without the replicas.
    set -- "--plugin-load-add=semisync_$source.so" "--rpl-semi-sync-$source-enabled=ON" "--rpl-semi-sync-$source-timeout=2000000000" \
      "--rpl-semi-sync-$source-wait-for-$replica-count=$(echo "$members" | awk -F, '{ print int(NF / 2) }')" "$@"
    ;;
  semi-synchronous-replica) set -- "--plugin-load-add=semisync_$replica.so" "--rpl-semi-sync-$replica-enabled=ON" "$@" ;;
esac
case $role in
  *-replica) set -- --super-read-only=ON --relay-log-recovery=ON "--$replica-net-timeout=4" "--$replica-transaction-retries=1000" "$@" ;;
esac
[ "$role" = alone ] || set -- --gtid-mode=ON --enforce-gtid-consistency=ON --report-host="$address" --relay-log=relay "$@"
# Some connections are kept for the replicas.
case $* in *--max[-_]connections=*) ;; *) set -- --max-connections=520 --max-user-connections=500 "$@" ;; esac
set -- --port="$port" --bind-address=0.0.0.0 --socket="$home/private/socket" --pid-file="$home/mysqld.pid" --skip-name-resolve \
  --loose-mysqlx=OFF --server-id="$id" --max-connect-errors=1000000 --innodb-use-native-aio=0 "$redo" "$@"

# Creates the data directory, with those settings that decide its format.
create() {
  for setting; do
    shift
    case $setting in --innodb* | --loose-innodb* | --lower[-_]case*) set -- "$@" "$setting" ;; esac
  done
  # Without the sync, a power failure could lose the system tables, the keys and the clients' user. A sync of the whole machine
  # would not reach a FUSE filesystem.
  mysqld --no-defaults --user=nobody --datadir="$home/data" --initialize-insecure --init-file="$home/private/user.sql" "$@" &&
    find "$home/data" -exec sync -d {} +
}
[ -d "$home/data/mysql" ] || create "$@" || exit
exec mysqld --no-defaults --user=nobody --datadir="$home/data" "$@"
