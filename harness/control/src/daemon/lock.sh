# Locks the directory $1, and holds the lock until the calling script ends. Fails if it cannot get the lock within 20 seconds.
# The function polls for the lock, because BusyBox has no `flock -w`.
lock() {
  exec 9<"$1"
  n=0
  until flock -n 9; do
    [ $? = 1 ] && [ $((n += 1)) -le 200 ] || return 1
    sleep 0.1
  done
}
