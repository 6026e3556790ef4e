# Starts a daemon, unless it is already running. The arguments are the daemon's working directory, a file with additional
# environment variables, and the command. The functions `lock`, `find` and `end` come from lock.sh, find.sh and end.sh, and
# `family` and `left` come from family.sh. find.sh also sets `$pid_file` and `$log`. `find` succeeds if the daemon is running.
dir=$1 environment=$2
shift 2
mkdir -p "$dir" "${pid_file%/*}" "${log%/*}" && cd "$dir" || exit 1
lock "$dir" || { echo "another attempt to start it is still in progress" >&2; exit 1; }
find && exit 0
# Kill the processes that the previous daemon left behind, because they would still use its port and its files. `family STOP` finds
# and stops them, and `end` kills them.
family STOP
end
echo "=== schism starts $1" >>"$log" || exit 1
if [ -e "$environment" ]; then
  while IFS= read -r line; do
    case $line in *=*) set -- "$line" "$@" ;; esac
  done <"$environment" || exit 1
  set -- env "$@"
fi
setsid nohup "$@" </dev/null >>"$log" 2>&1 8>>"$log" 9<&- &
pid=$!
start=$(sed 's/.*) //' "/proc/$pid/stat" 2>/dev/null | cut -d' ' -f20)
echo "$pid $start" >"$pid_file.new" && mv "$pid_file.new" "$pid_file" || exit 1
sleep 0.1
find && exit 0
family STOP
if left; then
  end
  echo "the server exited right after it started and left other processes behind. The start command must keep the server in the foreground. Its log ends with:" >&2
else
  echo "the server exited right after it started; its log ends with:" >&2
fi
tail -n 5 "$log" >&2
exit 1
