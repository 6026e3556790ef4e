# Undoes a freeze fault: thaws the frozen processes, and moves them back to their old control groups. $1 is the name of the fault.
# group.sh runs first. It defines the function `freeze` and three directories: `base` is the root of the control groups, `group` is
# the group of the fault, and `notes` is where apply.sh recorded the old group of each process.

# Moves the process $1 to the group $2. The group $2 may be gone, because systemd removes the group of a login or of a service once
# the group is empty. In that case the process moves to the nearest ancestor group that accepts processes. The root group accepts
# every process.
back() {
  place=$2
  until { echo "$1" >"$base$place/cgroup.procs"; } 2>/dev/null; do
    [ -n "$place" ] && [ -d "/proc/$1" ] || return 1
    place=${place%/*}
  done
}
note=$notes/${group##*/}
if [ -d "$group" ]; then
  freeze no
  # Move each process to its old group. A process that was started inside the group of the fault has no old group. It moves to the
  # old group of the first recorded process, which is the target of the fault.
  read -r pid home 2>/dev/null <"$note"
  while read -r pid old; do
    back "$pid" "$old"
  done 2>/dev/null <"$note"
  n=0
  until rmdir "$group" 2>/dev/null; do
    for pid in $(cat "$group/cgroup.procs"); do back "$pid" "$home"; done
    n=$((n + 1))
    [ $n -le 100 ] || { echo "$group still contains processes" >&2; exit 1; }
    sleep 0.05
  done
fi
rm -f "$note"
rmdir "$notes" /run/schism 2>/dev/null
exit 0
