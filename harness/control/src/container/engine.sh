# Shell functions shared by all scripts that control containers. $1 is the ID of the container, and $2 is the command line of the
# container engine.
id=$1 engine=$2
shift 2
engine() { eval "$engine \"\$@\""; }
# Prints a field of the container's state, such as `Status`. If the engine does not answer, the state is unknown, and the
# function exits the current shell with status 127.
state() { engine inspect --type container -f "{{.State.$1}}" "$id" || exit 127; }
# Sets `pid` to a process that runs in the container's own network namespace. Fails if there is none. The function looks for the
# container's ID in the cgroup names of all processes. Asking the engine would take longer. Besides, an engine on another machine
# would return a process ID that belongs to an unrelated process on this machine.
find() {
  machine=$(readlink /proc/self/ns/net)
  for pid in $(grep -ls "$id" /proc/[0-9]*/cgroup 2>/dev/null); do
    pid=${pid#/proc/}
    pid=${pid%/cgroup}
    network=$(readlink "/proc/$pid/ns/net") && [ "$network" != "$machine" ] && return 0
  done
  return 1
}
# Runs a command in the container's network namespace. Call `find` first, because it sets `pid`. A process that the command leaves
# behind must not hold the lock.
within() { nsenter -t "$pid" -n -- "$@" 9<&-; }
# The directory with one script for each network cut (partition). When the container stops, its network namespace
# disappears together with the cuts. When schism next starts the container, it runs these scripts to apply the cuts again.
cuts=/run/schism-containers/$id
# Locks the directory `$cuts` until the script exits, so that nobody starts the container while its cuts change. If another process
# removes the directory while the function waits for the lock, the function tries again.
lock() {
  until [ "$cuts" -ef /proc/self/fd/9 ]; do
    mkdir -p "$cuts" && exec 9<"$cuts" && timeout 20 flock 9 || exit 1
  done
  trap 'rmdir "$cuts" "${cuts%/*}" 2>/dev/null' EXIT
}
