# Sends the signal $1 to the daemon, and waits until all its processes have ended.
family 0
[ -z "$leader" ] || kill -"$1" "$leader" 2>/dev/null
leader=${leader:-none}
n=0 alone=0 all=
while left; do
  case " $left " in *" $leader "*) ;; *) alone=$((alone + 1)) ;; esac
  # The daemon may be a script that started the server. Some scripts exit without passing the signal on to the server. Others wait
  # for the server and ignore the signal. So after some time, send the signal to all processes of the daemon.
  if [ -z "$all" ] && { [ $alone -gt 20 ] || [ $n -ge 200 ]; }; then
    all=yes n=0
    family 0
    left && kill -"$1" $left 2>/dev/null
  fi
  n=$((n + 1))
  [ $n -le 200 ] || { echo "still running ten seconds after SIG$1:$left" >&2; exit 1; }
  sleep 0.05
done
rm -f "$pid_file"
