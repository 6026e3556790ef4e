# Prints whether the container serves clients. $1 is the port that clients use. $2 is the container's port to which $1 is mapped.
# `find` is a function from engine.sh. It sets `pid` to a process in the container, and fails if there is none.
find || { echo "silent at port $1"; exit 0; }
# A frozen container does not serve. The kernel reports whether the container is frozen.
while IFS=: read -r _ controllers group; do
  case $controllers in
    *freezer*) file=/sys/fs/cgroup/freezer$group/freezer.state ;;
    '') file=/sys/fs/cgroup$group/cgroup.events ;;
    *) continue ;;
  esac
  if grep -qxE 'FROZEN|frozen 1' "$file" 2>/dev/null; then
    echo "silent at port $1"
    exit 0
  fi
done <"/proc/$pid/cgroup"
# Look for a socket that listens on the port. These files give ports in hexadecimal, and the state 0A means LISTEN.
hex=$(printf %04X "$2")
if cat "/proc/$pid/net/tcp" "/proc/$pid/net/tcp6" 2>/dev/null | grep -qE "^ *[0-9]+: [0-9A-F]+:$hex [0-9A-F]+:0000 0A "; then
  echo "still serves at port $1"
else
  echo "silent at port $1"
fi
