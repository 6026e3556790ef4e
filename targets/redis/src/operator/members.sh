# Removes this node from its group, and adds it again without its data. The functions `known`, `relies_on_me`, `hand_over`, `forget`,
# `configure` and `enter` come from sentinel.sh or cluster.sh.
: "${me:?}"

# Calls the function $1 with the argument $2, and with those of the further addresses whose servers have not left.
among_members() {
  task=$1 process=$2
  shift 2
  list=$(for other in ${sentinels:-$*}; do known "$other"; done)
  for other; do
    shift
    if [ -z "$list" ] || printf '%s\n' "$list" | grep -qxF "$other" || server "$other" PING >/dev/null; then set -- "$@" "$other"; fi
  done
  "$task" "$process" "$@"
}

# Arguments: the command that kills this node's server, and the addresses of the others.
remove() {
  kill=$1
  shift
  [ "$(field "$me" connected_slaves)" != 0 ] || refuse_if_needed "$@"
  if ! (await 20 "this server is still a primary" retired "$@"); then
    refuse_if_needed "$@"
    exit 1
  fi
  sh -c "$kill" || exit 1
  await 20 "the others still know this node" forgotten "$@"
}
# Ends the task if this server is the primary on which others rely. No earlier attempt can then have removed it.
refuse_if_needed() {
  for other in ${sentinels:-$*}; do
    if is_primary "$me" && relies_on_me "$other"; then
      echo "no replica takes over from this primary" >&2
      exit "${refused:?}"
    fi
  done
}
# Succeeds if neither this server nor another node takes it for a primary with replicas. Otherwise, tries to hand over.
retired() {
  for other; do
    if is_primary "$me" && follows "$other" "$me"; then
      hand_over "$other"
      return 1
    fi
  done
  for other in ${sentinels:-$*}; do
    known "$other" && ! relies_on_me "$other" || return
  done
}
forgotten() {
  forget "$@"
  for other in ${sentinels:-$*}; do
    list=$(known "$other") && ! printf '%s\n' "$list" | grep -qxF "$me" || return
  done
}

# Arguments: the command that starts this node's server, and the addresses of the others.
add() {
  start=$1
  shift
  configure "$@" && find data -mindepth 1 -delete && sync -d data && sync -f redis.conf && sh -c "$start" || exit 1
  enter "$@"
  # If the copy fails, the health check at the end of the run says so. An older release may be unable to read it.
  (await 15 "the server has not copied the data yet" copied)
  await 20 "the others do not know this node" remembered "$@"
}
copied() { [ "$(field "$me" master_link_status)" = up ]; }
remembered() {
  for other in ${sentinels:-$*}; do
    known "$other" | grep -qxF "$me" || return
  done
}

# Prints the names of the nodes that another node knows. Arguments: NAME=ADDRESS for each node.
members() {
  list=$(for node in ${sentinels:-$*}; do [ "${node##*=}" = "$me" ] || known "${node##*=}"; done)
  [ -n "$list" ] || fail "no other node answers"
  for node; do
    if printf '%s\n' "$list" | grep -qxF "${node##*=}"; then echo "${node%=*}"; fi
  done
}
