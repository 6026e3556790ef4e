# Prints how the daemon last ended: the second line of the pid file. The daemon's parent (see start.sh) appends that line a moment
# after the end. Only schism's own commands remove the file, or start the daemon again.
for _ in 1 2 3 4 5 6 7 8 9 10; do
  if [ ! -e "$pid_file" ] || find; then echo stopped && exit 0; fi
  sed -n 2p "$pid_file" | grep . && exit 0
  sleep 0.05
done
