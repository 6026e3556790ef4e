# Moves a process and its descendants to a control group, and freezes the group. $1 is the name by which the node knows the fault,
# and $2 is the pid file of the process. group.sh runs first. It defines the variables `group`, `base` and `notes`, and the
# functions `group_of`, `freeze` and `frozen`.
read -r pid rest <"$2" || { echo "there is no process to freeze" >&2; exit 1; }
mkdir -p "$notes" "$group" || exit 1
# Moves the process $1 and its descendants to the group. Records the previous group of each in `notes`, so that it can be moved back.
take() {
  old=$(group_of "$1") || return 0
  [ "$base$old" = "$group" ] && return 0
  echo "$1 $old" >>"$notes/${group##*/}"
  echo "$1" >"$group/cgroup.procs" || return 1
  # List the children only after the process was moved. Any child that it starts after the move is already in the new group.
  for child in $(cat "/proc/$1/task/"*/children 2>/dev/null); do take "$child" || return 1; done
}
take "$pid" || exit 1
freeze yes || exit 1
n=0
until frozen; do
  n=$((n + 1))
  [ $n -le 100 ] || { echo "the control group did not freeze" >&2; exit 1; }
  sleep 0.05
done
