# The tasks of an operator that depend on the topology, for a Redis Cluster with replicas. See members.sh.
: "${me:?}" "${port:?}"

# Prints a line for each server that the server at $1 knows: its ID, its address, the ID of its primary or `-`, and the number of its
# ranges of slots.
table() {
  all=$(server "$1" CLUSTER NODES) || return
  printf '%s\n' "$all" | awk 'NF { sub(/:[0-9]*@.*/, "", $2); print $1, $2, $4, NF - 8 }'
}
# Prints the addresses of all servers that the node at $1 knows.
known() { all=$(table "$1") && printf '%s\n' "$all" | cut -d' ' -f2; }
# Succeeds if the node at $1 takes this one for a primary.
relies_on_me() { table "$1" | awk -v me="$me" '$2 == me && $4 > 0' | grep -q .; }
# Prints which of the addresses in the list $1 has slots, as far as this server knows.
primary_among() { table "$me" | awk -v list=" $1 " '$4 > 0 && index(list, " " $2 " ") { print $2; exit }' | grep .; }

# Makes the server at $1 a replica of the server at $2.
replicate() { id=$(server "$2" CLUSTER MYID) && server "$1" CLUSTER REPLICATE "$id"; }
# Makes the replica at $1 the primary in place of the server at $2. The primary holds writes back until the replica has caught up.
promote() {
  await 10 "$1 does not replicate from $2" follows "$1" "$2"
  await 10 "$1 does not take over from $2" takes_over "$1"
  await 10 "$2 does not replicate from $1" follows "$2" "$1"
}
# A replica gets no votes from primaries that have not yet heard whom it follows. It may then ask again.
takes_over() {
  server "$1" CLUSTER FAILOVER
  for _ in 1 2 3 4 5; do
    ! is_primary "$1" || return 0
    sleep 0.4
  done
  return 1
}
# Makes the replica at $1 the primary in place of this server.
hand_over() (
  is_primary "$me" || fail "this server is not a primary"
  promote "$1" "$me"
)

# Makes the nodes at these addresses forget this one.
forget() {
  for one; do
    for id in $(table "$one" | awk -v me="$me" '$2 == me { print $1 }'); do
      server "$one" CLUSTER FORGET "$id"
    done
  done
}
# Writes the configuration of a new node.
configure() { cat redis.first >redis.conf; }
# Introduces this server to those at these addresses, and makes it a replica of the primary of its shard.
enter() {
  for one; do
    await 10 "the server does not meet $one" server "$me" CLUSTER MEET "$one" "$port"
  done
  await 20 "the server finds no primary" adopted
}
adopted() {
  primary=$(primary_among "${mates:?}") || return
  [ "$(field "$me" master_host)" = "$primary" ] || replicate "$me" "$primary"
}
