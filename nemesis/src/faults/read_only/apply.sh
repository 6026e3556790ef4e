# Makes directories read-only by mounting each one over itself. $1 is the name of the fault on the node, and the other arguments
# are the directories. The script first records in the file `$note` how many mounts a directory already has, so that undo.sh can
# recognize the new mount. mounts.sh runs before this script. It sets `$dir` and `$note`, and defines the function `mounts`, which
# stores the number of mounts in `$count`.
[ -e "$note" ] && { echo "this fault is already applied: undo it first" >&2; exit 1; }
mkdir -p "$dir" || exit 1
shift
for data; do
  data=$(readlink -f "$data") && [ -d "$data" ] || { echo "there is no directory $data" >&2; exit 1; }
  case $data in *[[:space:]]* | *\\*) echo "$data: the path contains whitespace or a backslash, which is not supported" >&2; exit 1 ;; esac
  if cut -d' ' -f5 /proc/self/mountinfo | grep -q "^$data/"; then
    echo "$data: a file system is mounted below it and would be hidden" >&2
    exit 1
  fi
  mounts "$data"
  echo "$count $data" >>"$note" || exit 1
  mount --bind "$data" "$data" && mount -o remount,bind,ro "$data" || exit 1
done
