# Pauses a daemon: sends SIGSTOP to all its processes, and waits until they have stopped. Fails if the daemon is not running. The
# shell functions `find`, `family` and `left` come from find.sh and family.sh.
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
