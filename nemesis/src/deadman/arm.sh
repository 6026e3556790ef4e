# Registers an undo with the dead-man's timer. An undo is a script that heals a fault. The timer is a shell loop that runs on the
# node and executes all undos if schism dies. This script also starts the loop if the loop is not running yet.
#
# $1 is the name of the timer, and $2 is its lease (how many seconds it waits for a heartbeat from schism). $3 is the name of the
# undo, and $4 is the source code of the loop. The source code of the undo comes from standard input.
#
# schism prepends place.sh to this script. place.sh sets `dir` to the timer's directory, and defines two functions: `beat` records a
# heartbeat, and `late` exits with status 75.
#
# Exits with 75 if the lease has run out, because it is then too late for a new undo. No undo can be missed. When the lease runs
# out, the loop first creates the marker file `expired`, and then looks for undos. This script first stores the undo, and then looks
# for the marker. So either the loop finds the undo, or this script finds the marker.
umask 077
# Try twice, because another timer that is exiting right now may remove the parent directory that all timers share.
for try in 1 2; do
    case $dir in /run/schism/*) mkdir -p -m 711 /run/schism || exit 1 ;; esac
    mkdir -m 700 "$dir" 2>/dev/null
    [ -d "$dir" ] && break
done
if [ -L "$dir" ] || [ ! -d "$dir" ] || [ ! -O "$dir" ]; then
    echo "$dir is not a directory owned by this user" >&2
    exit 1
fi
[ -e "$dir/expired" ] && late
mkdir -p "$dir/undo" && cat >"$dir/undo/.$3" && mv "$dir/undo/.$3" "$dir/undo/$3" && beat || exit 1
pid=
[ -r "$dir/pid" ] && read -r pid <"$dir/pid"
# `kill -0` also succeeds for a zombie. A zombie may stay forever if no process on the node reaps orphans.
if [ -z "$pid" ] || ! kill -0 "$pid" 2>/dev/null || grep -q '^State:[[:space:]]*Z' "/proc/$pid/status" 2>/dev/null; then
    own_session=
    command -v setsid >/dev/null 2>&1 && own_session=setsid
    $own_session nohup /bin/sh -c "$4" schism-deadman "$dir" "$2" </dev/null >/dev/null 2>&1 &
    echo $! >"$dir/pid"
fi
[ -e "$dir/expired" ] && late
exit 0
