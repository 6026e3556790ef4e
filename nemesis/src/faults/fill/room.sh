# Defines the function `room`, which checks that the disk-full fault may fill the filesystem of a directory. The directory must not
# be on the root filesystem, and at most $2 MiB may be free there. These conditions ensure that only the tested system runs out of
# space. `room` sets `free` to the free space in KiB. $1 is the name of the fault on the node, and the arguments after $2 are the
# data directories.
mark=$1 most=$2
shift 2
room() {
  [ -d "$1" ] || { echo "there is no directory $1" >&2; exit 1; }
  [ "$(stat -c %d "$1")" != "$(stat -c %d /)" ] || { echo "$1 is on the root file system, so everything else would run out of space, too" >&2; exit 1; }
  free=$(($(stat -f -c '%a * %S' "$1") / 1024))
  [ "$free" -le $((most * 1024)) ] || { echo "$1 has $((free / 1024)) MiB free, but schism fills at most $most MiB" >&2; exit 1; }
}
