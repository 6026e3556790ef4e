# Finds the control group hierarchy that can freeze processes: `freezer` in cgroup v1, or the single hierarchy of cgroup v2. Sets
# `base` to the directory of the hierarchy, and `group` to the directory of this fault's control group. $1 identifies the fault.
base=
if [ -w /sys/fs/cgroup/freezer/cgroup.procs ]; then
  version=1 base=/sys/fs/cgroup/freezer
elif [ -e /sys/fs/cgroup/cgroup.controllers ] && [ -w /sys/fs/cgroup/cgroup.procs ]; then
  version=2 base=/sys/fs/cgroup
fi
[ -n "$base" ] || { echo "there are no writable control groups" >&2; exit 1; }
group=$base/schism-$1
# Succeeds if the kernel reports that all processes in the group are frozen.
frozen() {
  case $version in
    1) [ "$(cat "$group/freezer.state" 2>/dev/null)" = FROZEN ] ;;
    2) grep -qx 'frozen 1' "$group/cgroup.events" 2>/dev/null ;;
  esac
}
# Freezes the group if $1 is `yes`, and thaws it if $1 is `no`.
freeze() {
  case $version$1 in
    1yes) echo FROZEN >"$group/freezer.state" ;;
    1no) echo THAWED >"$group/freezer.state" ;;
    2yes) echo 1 >"$group/cgroup.freeze" ;;
    2no) echo 0 >"$group/cgroup.freeze" ;;
  esac
}
# Prints the control group of the process $1.
group_of() {
  case $version in
    1) sed -n 's/^[0-9]*:freezer://p' "/proc/$1/cgroup" ;;
    2) sed -n 's/^0:://p' "/proc/$1/cgroup" ;;
  esac
}
# The directory in which apply.sh records the previous control group of each process.
notes=/run/schism/freeze
