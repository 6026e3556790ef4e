# Starts a daemon, unless it is already running. The arguments are the daemon's working directory, a file with additional
# environment variables, and the command. The functions `lock`, `find` and `end` come from lock.sh, find.sh and end.sh, and
# `family` and `left` come from family.sh. find.sh also sets `$pid_file` and `$log`. `find` succeeds if the daemon is running.
dir=$1 environment=$2
shift 2
mkdir -p "$dir" "${pid_file%/*}" "${log%/*}" && cd "$dir" || exit 1
lock "$dir" || { echo "another attempt to start it is still in progress" >&2; exit 1; }
# A daemon that was asked to end and has not done so is killed and replaced, as a service manager would do.
find && ! grep -qx stopped "$pid_file" && exit 0
# Kill the processes that the previous daemon left behind, because they would still use its port and its files. `family STOP` finds
# and stops them, and `end` kills them.
family STOP
end
# A killed process keeps its port and its locks while one of its threads waits for a disk. It is then a zombie with several threads. In a
# lab, it can only be ours.
n=0
while [ -f /dev/schism-exits ] && [ $((n += 1)) -le 50 ] && grep -qsE '\) Z( [^ ]+){16} ([2-9]|[0-9]{2,}) ' /proc/[0-9]*/stat; do
  sleep 0.1
done
echo "=== schism starts $1" >>"$log" || exit 1
# Each start gets a new file for the daemon's own assertions (../assertions.rs). The files that stayed empty are removed.
assertions=/var/lib/schism-assertions.d/${pid_file##*/}
if [ -d "${assertions%/*}" ]; then
  for file in "$assertions".*; do [ -s "$file" ] || [ ! -e "$file" ] || rm -f "$file"; done
  file=$(mktemp "$assertions.XXXXXX") && chmod 666 "$file" && export ANTITHESIS_SDK_LOCAL_OUTPUT="$file"
fi
if [ -e "$environment" ]; then
  while IFS= read -r line; do
    case $line in *=*) set -- "$line" "$@" ;; esac
  done <"$environment" || exit 1
  set -- env "$@"
fi
# Only a parent learns how a process ends, so a small shell starts the daemon and waits for it. This shell has its own session and
# does not hold the log, so it is not part of the daemon's family. It appends the exit status to the pid file through a descriptor,
# so it cannot create the file again after a kill has removed it. The kernel's count of kills for lack of memory tells these kills
# from other SIGKILLs. ../exits/mod.rs explains /dev/schism-exits.
rm -f "$pid_file" "$pid_file.new"
# shellcheck disable=SC2016
setsid sh -c '
  starved() { grep "^oom_kill " /proc/vmstat; }
  before=$(starved) file=$1 log=$2
  shift 2
  {
    [ -f /dev/schism-exits ] && read -r pid _ </proc/self/stat && printf "%-63.63s\n" "start $pid $file" >>/dev/schism-exits
    set -- setsid nohup "$@"
    # Linux hides sync(2) and syncfs(2) from the simulated disk, so its program passes them on.
    for program in /run/schism/fuse*/program; do
      [ -x "$program" ] && set -- "$program" node fuse exec "$@" && break
    done
    exec "$@" >>"$log" 2>&1 8>>"$log"
  } &
  pid=$!
  exec >>"$file.new"
  cd /
  echo "$pid $(sed "s/.*) //" "/proc/$pid/stat" | cut -d" " -f20)" && mv "$file.new" "$file"
  wait "$pid"
  status=$?
  [ $status != 137 ] || [ "$(starved)" = "$before" ] || status="out of memory"
  echo "$status"
' schism-parent "$pid_file" "$log" "$@" </dev/null >/dev/null 2>&1 9<&- &
n=0
until [ -e "$pid_file" ]; do
  n=$((n + 1))
  [ $n -le 1000 ] || { echo "cannot write $pid_file" >&2; exit 1; }
  sleep 0.01
done
sleep 0.1
find && exit 0
family STOP
if left; then
  end
  echo "the server exited right after it started and left other processes behind. The start command must keep the server in the foreground. Its log ends with:" >&2
  status=1
else
  # A shell exits with 126 or 127 if it cannot run the program. Then the machine is at fault, and not the server.
  case $(sed -n 2p "$pid_file") in 126 | 127) status=1 ;; *) status=86 ;; esac
  echo "the server exited right after it started; its log ends with:" >&2
fi
tail -n 5 "$log" >&2
exit $status
