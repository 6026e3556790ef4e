# The functions that all scripts for containers share. $1 is the ID of the container, and $2 is the command line of the container
# engine.
id=$1 engine=$2
shift 2
engine() { eval "$engine \"\$@\""; }
# Prints a field of the container's state, such as `Status`. If the engine does not answer, the state is unknown, and the
# function fails with 127.
state() { engine inspect --type container -f "{{.State.$1}}" "$id" || exit 127; }
# Sets `pid` to a process that runs in the container's own network namespace. Fails if there is none. The function searches the
# names of control groups for the container's ID. It does not ask the engine, because that takes longer. Besides, if the engine runs
# on another machine, the process ID that it returns belongs to an unrelated process here.
find() {
  machine=$(readlink /proc/self/ns/net)
  for pid in $(grep -ls "$id" /proc/[0-9]*/cgroup 2>/dev/null); do
    pid=${pid#/proc/}
    pid=${pid%/cgroup}
    network=$(readlink "/proc/$pid/ns/net") && [ "$network" != "$machine" ] && return 0
  done
  return 1
}
# Runs a command in the container's network namespace.
within() { nsenter -t "$pid" -n -- "$@"; }
# The directory with one script for each network cut (partition). The cuts disappear with the container's network when the
# container stops, and the next start applies them again.
cuts=/run/schism-containers/$id
# Takes a lock, so that nobody starts the container while its cuts change. If another process removes the directory while the
# function waits for the lock, the function tries again.
lock() {
  until [ "$cuts" -ef /proc/self/fd/9 ]; do
    mkdir -p "$cuts" && exec 9<"$cuts" && timeout 20 flock 9 || exit 1
  done
  trap 'rmdir "$cuts" "${cuts%/*}" 2>/dev/null' EXIT
}
