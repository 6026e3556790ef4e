# The chores of one server, each with the function that shows its effect.

# Succeeds if no child process writes a file, and none is scheduled to.
idle() {
  state=$(server "${me:?}" INFO persistence) &&
    ! printf '%s\n' "$state" | grep -qE '^(rdb_bgsave_in_progress|aof_rewrite_in_progress|aof_rewrite_scheduled):1'
}
# Runs the command $1, which forks a child, and waits for the child. The field $2 says how it ended.
in_background() {
  echo "$schism_tells$1"
  await 8 "the server refuses $1" begin "$1"
  await 15 "$1 does not end" idle
  [ "$(field "$me" "$2")" = ok ] || fail "$1 has failed"
}
begin() { idle && server "$me" "$1"; }
rewrite() { in_background BGREWRITEAOF aof_last_bgrewrite_status; }
save() { in_background BGSAVE rdb_last_bgsave_status; }
forks() { field "$me" total_forks; }

rewrite_config() {
  echo "${schism_tells}CONFIG REWRITE"
  server "$me" CONFIG REWRITE || fail "the configuration was not rewritten"
}
config_written() { stat -c %y redis.conf; }

# Closes the replication links of the server. Each replica then connects again, and asks for what it has missed.
reconnect() {
  for kind in master replica; do
    echo "${schism_tells}CLIENT KILL TYPE $kind"
    server "$me" CLIENT KILL TYPE $kind || fail "the links were not closed"
  done
}
links() {
  all=$(server "$me" CLIENT LIST TYPE master && server "$me" CLIENT LIST TYPE replica) || return
  printf '%s\n' "$all" | cut -d' ' -f1 | tr '\n' ' '
}
