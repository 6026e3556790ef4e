# Pauses a daemon: sends SIGSTOP to all its processes, and waits until they have stopped. Fails if the daemon is not running. The
# shell functions come from find.sh and family.sh: `find` succeeds if the daemon is running, and `family` signals its processes.
# `left` succeeds if any of them is alive, and sets `$running` to those that have not stopped. The last line calls `find` again,
# because the daemon may have ended in the meantime.
find || { echo "there is no process to pause" >&2; exit 1; }
n=0
family STOP
while left && [ -n "$running" ]; do
  n=$((n + 1))
  [ $n -le 100 ] || { echo "these processes did not stop:$running" >&2; exit 1; }
  sleep 0.02
  kill -STOP $running 2>/dev/null
done
find || { echo "there is no process to pause" >&2; exit 1; }
