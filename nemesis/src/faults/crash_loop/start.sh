# Starts a loop that kills a process and starts it again. $1 is the name of the loop. $2 and $3 are the commands that kill and
# start the process. $4 and $5 say how long the process stays down and up, in tenths of a second. $6 is the number of rounds.
# $7 prints how the process has ended. If it has done so by itself, the loop leaves it down, so that schism sees that.
# The loop sleeps in short steps, so that it quickly notices a request to stop. A start command that is already running is not
# interrupted by the request. The variable `dir` and the function `find` come from place.sh.
umask 077
mkdir -p "$dir" && [ -O "$dir" ] && [ ! -L "$dir" ] || { echo "$dir is not a directory owned by this user" >&2; exit 1; }
find "$1" && exit 0
rm -f "$dir/$1.stop"
echo 0 >"$dir/$1.count" || exit 1
setsid /bin/sh -c '
  base=$1
  nap() {
    n=0
    while [ $n -lt "$1" ] && [ ! -e "$base.stop" ]; do
      sleep 0.1
      n=$((n + 1))
    done
  }
  kills=0
  while [ $kills -lt "$6" ] && [ ! -e "$base.stop" ] && [ -e "$base.count" ]; do
    sh -c "$2" && kills=$((kills + 1)) && echo $kills >"$base.new" && mv "$base.new" "$base.count"
    nap "$4"
    [ ! -e "$base.stop" ] || break
    sh -c "$3"
    nap "$5"
    case $(sh -c "$7") in "" | stopped) ;; *) nap $((($4 + $5) * ($6 - kills))); break ;; esac
  done
' schism-crash-loop "$dir/$1" "$2" "$3" "$4" "$5" "$6" "$7" </dev/null >/dev/null 2>&1 &
pid=$!
start=$(sed 's/.*) //' "/proc/$pid/stat" | cut -d' ' -f20)
echo "$pid $start" >"$dir/$1"
