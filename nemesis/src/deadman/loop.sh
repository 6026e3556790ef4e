# The loop of the dead-man's timer, which undoes the faults on a node if schism dies. The loop runs on the node as
# `sh -c TEXT_OF_THIS_FILE schism-deadman DIR LEASE`, detached from any session. As a heartbeat, schism regularly writes the time
# to DIR/beat. Once LEASE seconds pass without an update, the loop runs the scripts in DIR/undo, newest first. It tries each script
# until the script succeeds, at most 100 times. When all scripts have succeeded, the loop removes DIR.
#
# The loop ends without undoing anything if DIR/stop appears or if DIR is gone. All times are uptimes of the node, because a
# fault may have changed the wall clock.
dir=$1 lease=$2
trap '' HUP
cd /
echo $$ >"$dir/pid"
end() {
    rm -rf "$dir"
    # Remove the parent directory that all timers share, if it is now empty.
    rmdir /run/schism 2>/dev/null
    exit 0
}
while :; do
    [ -d "$dir" ] || exit 0
    [ -e "$dir/stop" ] && end
    read -r now rest </proc/uptime
    now=${now%%.*}
    beat=$now
    [ -r "$dir/beat" ] && read -r beat <"$dir/beat"
    [ $((now - beat)) -ge "$lease" ] && break
    sleep 1
done
# Create the file `expired`. It tells arm.sh, which registers undo scripts, that no more scripts can be registered.
: >"$dir/expired"
limit=
command -v timeout >/dev/null 2>&1 && limit='timeout 60'
tries=0
while [ $tries -lt 100 ]; do
    left=
    for undo in $(LC_ALL=C ls -r "$dir/undo" 2>/dev/null); do
        # The script 00000000 runs only after all other undo scripts have succeeded, because it may remove something that they need.
        [ -n "$left" ] && [ "$undo" = 00000000 ] && continue
        if $limit /bin/sh "$dir/undo/$undo" </dev/null >>"$dir/log" 2>&1; then
            rm -f "$dir/undo/$undo"
        elif [ -e "$dir/undo/$undo" ]; then
            left=1
        fi
    done
    [ -z "$left" ] && end
    [ -e "$dir/stop" ] && end
    tries=$((tries + 1))
    sleep 2
done
