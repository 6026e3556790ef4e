# The shared beginning of check.sh and apply.sh, two scripts of the disk-full fault. Their arguments are MARK (the name of the
# fault on the node), MOST (the largest amount of space to fill, in MiB), and then the data directories.
#
# The function `room DIR` checks that it is safe to fill the filesystem of DIR, and exits the script if it is not. The filesystem
# must not be the root filesystem, and its free space must not exceed MOST. These conditions ensure that only the tested system
# runs out of space. `room` sets `free` to the free space in KiB.
mark=$1 most=$2
shift 2
room() {
  [ -d "$1" ] || { echo "there is no directory $1" >&2; exit 1; }
  [ "$(stat -c %d "$1")" != "$(stat -c %d /)" ] || { echo "$1 is on the root file system, so everything else would run out of space, too" >&2; exit 1; }
  free=$(($(stat -f -c '%a * %S' "$1") / 1024))
  [ "$free" -le $((most * 1024)) ] || { echo "$1 has $((free / 1024)) MiB free, but schism fills at most $most MiB" >&2; exit 1; }
}
