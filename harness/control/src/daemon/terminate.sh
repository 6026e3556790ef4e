# Sends the signal $1 to the daemon, and waits until all its processes have ended. The functions come from family.sh. `family 0`
# finds the daemon's processes without disturbing them, and sets `$leader` to the ID of the main process. `left` sets `$left` to
# the IDs of the processes that are still alive, and fails if there are none.
stopping
family 0
[ -z "$leader" ] || [ ! -f /dev/schism-exits ] || printf '%-63s\n' "stop $leader" >>/dev/schism-exits
[ -z "$leader" ] || kill -"$1" "$leader" 2>/dev/null
leader=${leader:-none}
n=0 alone=0 all=
while left; do
  case " $left " in *" $leader "*) ;; *) alone=$((alone + 1)) ;; esac
  # The daemon may be a script that started the server. Some scripts exit without passing the signal on to the server. Others wait
  # for the server and ignore the signal. So send the signal to all processes of the daemon if the main process has been gone for
  # about a second, or if about ten seconds have passed.
  if [ -z "$all" ] && { [ $alone -gt 20 ] || [ $n -ge 200 ]; }; then
    all=yes n=0
    family 0
    left && kill -"$1" $left 2>/dev/null
  fi
  n=$((n + 1))
  [ $n -le 200 ] || { echo "still running ten seconds after SIG$1:$left" >&2; exit 1; }
  sleep 0.05
done
# The daemon's parent appends the exit status a moment after the end. If that may be a crash, the file stays until the next start or
# kill: outside of a lab, nothing else tells of it.
if [ "$leader" != none ] && [ ! -f /dev/schism-exits ]; then
  for _ in 1 2 3 4 5 6 7 8 9 10; do
    case $(tail -n 1 "$pid_file" 2>/dev/null) in
      stopped) sleep 0.05 ;;
      2 | 101 | 13[2-69] | 159) exit 0 ;;
      *) break ;;
    esac
  done
fi
rm -f "$pid_file"
