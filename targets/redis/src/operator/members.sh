# Removes this node from its group, and adds it again without its data. The functions `known`, `relies_on_me`, `hand_over`, `forget`,
# `configure` and `enter` come from sentinel.sh or cluster.sh.
: "${me:?}"

# Arguments: the command that kills this node's server, and the addresses of the others.
remove() {
  kill=$1
  shift
  await 20 "this server is still a primary" retired "$@"
  sh -c "$kill" || exit 1
  await 20 "the others still know this node" forgotten "$@"
}
# Succeeds if neither this server nor another node takes it for a primary with replicas. Otherwise, tries to hand over.
retired() {
  for other; do
    if is_primary "$me" && follows "$other" "$me"; then
      hand_over "$other"
      return 1
    fi
  done
  for other; do
    known "$other" && ! relies_on_me "$other" || return
  done
}
forgotten() {
  forget "$@"
  for other; do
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
  for other; do
    known "$other" | grep -qxF "$me" || return
  done
}

# Prints the names of the nodes that another node knows. Arguments: NAME=ADDRESS for each node.
members() {
  list=$(for node; do [ "${node##*=}" = "$me" ] || known "${node##*=}"; done)
  [ -n "$list" ] || fail "no other node answers"
  for node; do
    if printf '%s\n' "$list" | grep -qxF "${node##*=}"; then echo "${node%=*}"; fi
  done
}
