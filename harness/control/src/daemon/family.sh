# Shell functions that find and signal all processes of a daemon. The variable `family` collects their IDs. This file is
# appended to find.sh, which sets `$log` to the path of the daemon's log and defines the function `find`. That function sets `$pid`
# to the process in the pid file, and fails if this process is gone.

# Adds the IDs of all living processes of the daemon to `family`. Sends the signal $1 to each process as soon as it is found.
# If the signal is SIGSTOP, this keeps the process from forking during the rest of the search. The daemon consists of the process in
# the pid file, the other processes in its session, and all their descendants. It also includes every process that still has the
# daemon's log open. This last rule finds a server whose parent has exited.
family() {
  signal=$1 leader= news=yes scans=0
  find && leader=$pid
  while [ -n "$news" ] && [ $scans -lt 50 ]; do
    news= scans=$((scans + 1))
    for one in /proc/[0-9]*; do
      { read -r line <"$one/stat"; } 2>/dev/null || continue
      one=${line%% *}
      case " $family " in *" $one "*) continue ;; esac
      # Split the line: $1 is the state of the process, $2 its parent, $3 its process group, and $4 its session.
      set -- ${line##*) }
      [ "$1" != Z ] || continue
      case " $family " in
        *" $2 "*) ;;
        *) [ "$one" = "$leader" ] || [ "$4" = "$leader" ] || logs "$one" || continue ;;
      esac
      kill -"$signal" "$one" 2>/dev/null
      family="$family $one" news=yes
    done
  done
}
# Succeeds if the process $1 has the daemon's log open as descriptor 1, 2 or 8 (start.sh opens all three). Marking the processes
# with an environment variable would not work, because Redis and PostgreSQL overwrite their environment when they set their
# process titles.
logs() {
  [ -f "$log" ] && for fd in 8 1 2; do [ "/proc/$1/fd/$fd" -ef "$log" ] && return 0; done
  # The programs of an image write to a pipe that leads to the log.
  [ -p "$log.pipe" ] && for fd in 1 2; do [ "/proc/$1/fd/$fd" -ef "$log.pipe" ] && return 0; done
  return 1
}
# Sets `left` to the processes in `family` that still live, and `running` to those of them that are not stopped.
left() {
  left= running=
  for one in $family; do
    { read -r line <"/proc/$one/stat"; } 2>/dev/null || continue
    line=${line##*) }
    case ${line%% *} in Z|X) continue ;; T) ;; *) running="$running $one" ;; esac
    left="$left $one"
  done
  [ -n "$left" ]
}
family=
