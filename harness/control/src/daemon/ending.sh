# Prints how the daemon last ended. Its parent (see start.sh) appends this to the pid file a moment after the end.
for _ in 1 2 3 4 5 6 7 8 9 10; do
  [ -e "$pid_file" ] && ! find || exit 0
  sed -n 2p "$pid_file" | grep . && exit 0
  sleep 0.05
done
