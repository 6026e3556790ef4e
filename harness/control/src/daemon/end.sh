# Defines a function that kills all processes of a daemon and waits until they are gone. The variable `family` must list their IDs
# (see family.sh). The function `left` from family.sh sets `$left` to the IDs of the processes that are still alive.
end() {
  n=0
  while left; do
    kill -9 $left 2>/dev/null
    n=$((n + 1))
    [ $n -le 200 ] || { echo "still running after SIGKILL:$left" >&2; exit 1; }
    [ $n = 1 ] || sleep 0.05
  done
}
# Notes in the pid file that schism itself is about to end the daemon, so that nobody takes the end for a crash (see ending.sh).
stopping() {
  ! find || echo stopped >>"$pid_file"
}
