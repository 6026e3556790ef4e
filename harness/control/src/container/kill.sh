# Kills the container through the container engine, such as Docker. The engine does not restart a container that was killed in
# this way, whatever the container's restart policy is.
# This script runs after `engine.sh`, which defines the functions `state` and `engine`, and sets `$id` to the container's ID.
n=0
while :; do
  case $(state Status) in
    '') exit 127 ;;
    restarting) engine stop -t 0 "$id" >/dev/null ;;
    running | paused) engine kill "$id" >/dev/null 2>&1 ;;
    stopping | removing) ;;
    *) exit 0 ;;
  esac
  n=$((n + 1))
  [ $n -le 100 ] || { echo "the container is still running after SIGKILL" >&2; exit 1; }
  [ $n = 1 ] || sleep 0.05
done
