# The tasks of an operator that depend on the topology, for a primary with replicas and sentinels. See members.sh.
: "${me:?}" "${port:?}"

# Sends the command `SENTINEL $2 schism` to the sentinel at $1.
sentinel() { ask "$1" 26379 SENTINEL "$2" schism; }
# Prints the address of the primary, as the sentinel at $1 knows it.
named() { sentinel "$1" GET-MASTER-ADDR-BY-NAME | head -n 1 | grep .; }
names() { [ "$(named "$1")" = "$2" ]; }
# Prints the addresses of all servers and sentinels that the node at $1 knows.
known() {
  all=$(sentinel "$1" MASTER && sentinel "$1" REPLICAS && sentinel "$1" SENTINELS) || return
  printf '%s\n' "$all" | awk 'name == "ip" { print } { name = $0 }'
}
# Succeeds if the node at $1 takes this one for a primary.
relies_on_me() { names "$1" "$me"; }

# Succeeds if the sentinel at `$guide` would promote the replica at $1 and no other.
prefers() {
  [ "$(sentinel "$guide" REPLICAS | awk 'name == "ip" { ip = $0 } name == "slave-priority" && $0 == 1 { print ip } { name = $0 }')" = "$1" ]
}
failed_over() { [ "$(field "$me" master_failover_state)" = no-failover ]; }
# Makes the replica at $1 the primary in place of this server.
#
# SENTINEL FAILOVER alone loses the writes that the old primary accepts meanwhile. So the two servers first swap their roles with
# FAILOVER, which holds writes back until the replica has caught up. The sentinel then promotes the server that leads already. It
# chooses by priority, which it reads every ten seconds.
hand_over() (
  heir=$1
  for guide in ${sentinels:-$me}; do
    if sentinel "$guide" CKQUORUM >/dev/null; then break; fi
  done
  follows "$heir" "$me" || fail "$heir does not replicate from this server"
  priority=$(server "$heir" CONFIG GET replica-priority | tail -n 1 | grep .) || fail "$heir does not answer"
  trap 'server "$heir" CONFIG SET replica-priority "$priority" && server "$heir" CONFIG REWRITE' EXIT
  server "$heir" CONFIG SET replica-priority 1 || fail "$heir does not answer"
  await 15 "the sentinel does not prefer $heir" prefers "$heir"
  # SENTINEL FAILOVER asks no other sentinel, so it could overrule a failover by the majority.
  sentinel "$guide" CKQUORUM || fail "the sentinel does not reach a majority"
  server "$me" FAILOVER TO "$heir" "$port" TIMEOUT 2000 || fail "the server refuses to hand over"
  if ! (await 5 "$heir does not take over" failed_over); then
    # Writes stay blocked for as long as the server waits.
    server "$me" FAILOVER ABORT
    exit 1
  fi
  ! is_primary "$me" || fail "$heir did not catch up"
  # Clients must ask for the primary again, as after a failover by the sentinels.
  server "$me" CLIENT KILL TYPE normal
  server "$me" CONFIG REWRITE
  await 10 "the sentinel does not begin a failover" sentinel "$guide" FAILOVER
  await 10 "the sentinel does not name $heir" names "$guide" "$heir"
)

# Sets `$primary` if all sentinels agree on one of the servers at these addresses, and the rest replicate from it.
settled() {
  asked=${sentinels:-$*}
  primary=$(named "${asked%% *}") && is_primary "$primary" || return
  for one in $asked; do
    [ "$(sentinel "$one" MASTER | sed -n '/^flags$/{n;p;}')" = master ] && names "$one" "$primary" || return
  done
  for one; do
    [ "$one" = "$primary" ] || follows "$one" "$primary" || return
  done
}
# Makes the nodes at these addresses forget this one. A sentinel can only forget all nodes, and then finds those again that follow
# the primary. It would never find one that does not.
forget() {
  settled "$@" || return
  for one in ${sentinels:-$*}; do
    if known "$one" | grep -qxF "$me"; then sentinel "$one" RESET; fi
  done
}
# Writes the configuration of a new node among those at these addresses.
configure() {
  await 20 "the other nodes do not agree on a primary" settled "$@"
  { grep -v '^replicaof ' redis.first && echo "replicaof $primary $port"; } >redis.conf &&
    sed "s/^\(sentinel monitor [^ ]*\) [^ ]*/\1 $primary/" sentinel.first >sentinel.conf
}
# The configuration already names the primary.
enter() { :; }
