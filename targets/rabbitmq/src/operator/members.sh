# Removes this node from the cluster, and adds it again without its data, or does so only for its replicas. The functions `ask` and
# `finish` come from ask.sh.

# Arguments: the command that kills this node's server, the expressions that take its replicas away and that forget it, and the
# addresses of the others.
remove() {
  kill=$1 shrink=$2 forget=$3
  shift 3
  finish 20 "$shrink" "$@" && sh -c "$kill" && finish 30 "$forget" "$@"
}

# Arguments: the command that starts this node's server, and the expression that gives it replicas.
#
# A new node finds the others by itself. If it gave up on that, it would serve clients as a second, empty cluster.
add() {
  retries=cluster_formation.discovery_retry_limit
  { grep -v "^$retries " rabbitmq.conf && echo "$retries = 1000000"; } >joining.conf && mv joining.conf rabbitmq.conf &&
    find data -mindepth 1 -delete && sync -d data && sync -f rabbitmq.conf && sh -c "$1" && finish 75 "$2" 127.0.0.1
}

# Arguments: the expressions that take this node's replicas away, that give it new ones, and that keep trying to in the background.
replace() {
  finish 6 "$1" 127.0.0.1
  shrunk=$?
  finish 10 "$2" 127.0.0.1 && return $shrunk
  ask 127.0.0.1 2 "$3" >/dev/null
  return 1
}

# Prints the names of the members. Arguments: the expression that lists them, and the addresses of the others.
members() {
  list=$1
  shift
  for host; do
    ask "$host" 5 "$list" | sed -n 's/^{ok, "\(.*\)"}$/\1/p' | tr ' ' '\n' | grep . && return
  done
  echo "no other node answers" >&2
  return 1
}
