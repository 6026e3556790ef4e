# Prints whether any process accepts connections at the port $1.
# First collect the sockets that listen at the port. In /proc/net/tcp, ports are hexadecimal, and the state 0A means LISTEN.
hex=$(printf %04X "$1")
sockets=$(cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | while read -r _ local _ state _ _ _ _ _ socket _; do
  case "$local $state" in *":$hex 0A") printf '%s' " socket:[$socket]" ;; esac
done)
[ -n "$sockets" ] || { echo "silent at port $1"; exit 0; }
# Find the processes that hold one of the listening sockets. If all these processes are suspended or dead, nobody answers at the
# port. If the search finds no process, the sockets' owner is invisible from here, and the port counts as served.
# For each process, the first loop prints "in STATE" and the open files. The second loop collects the holders' states in `held`.
held=
for file in /proc/[0-9]*/fd; do
  case $file in /proc/self/*) continue ;; esac
  { read -r line <"${file%/fd}/stat"; } 2>/dev/null || continue
  line=${line##*) }
  echo "in ${line%% *}"
  ls -l "$file" 2>/dev/null
done | {
  while read -r line; do
    case $line in
      "in "*) state=${line#in } ;;
      *"-> socket:"*) case " $sockets " in *" ${line##*-> } "*) held="$held$state" ;; esac ;;
    esac
  done
  case $held in
    ''|*[!TtZ]*) echo "still serves at port $1" ;;
    *) echo "silent at port $1" ;;
  esac
}
