# The common beginning of the scripts that control a daemon. Takes the pid file and the log file from the first two arguments.
pid_file=$1 log=$2
shift 2
# The pid file holds the ID and the start time of the daemon's process. `find` sets `pid` to that ID, and `state` to the state of
# the process. It fails if the process is gone or a zombie, or if the start time differs (the ID was reused).
find() {
  read -r pid start 2>/dev/null <"$pid_file" || return 1
  { read -r stat <"/proc/$pid/stat"; } 2>/dev/null || return 1
  # shellcheck disable=SC2086 # The fields are numbers and a letter.
  set -- ${stat##*) }
  state=$1
  [ "$state" != Z ] && [ "${20}" = "$start" ]
}
