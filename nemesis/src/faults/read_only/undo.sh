# Removes the read-only mounts of a fault. $1 is the name of the fault. Files that are open in these mounts stay open, and become
# writable again. If another fault has mounted something over the same directory, this script fails: undo that fault first.
# mounts.sh runs before this script. It defines $dir, $note, and the function `mounts`, which sets $count to the number of mounts.
# apply.sh writes the file $note, with one line per directory: the number of mounts on it before the fault, and then its path.
[ -e "$note" ] || exit 0
while read -r before data; do
  mounts "$data"
  case $count in
    "$before") continue ;;
    $((before + 1))) ;;
    *) echo "$data: something else is mounted over it" >&2; exit 1 ;;
  esac
  mount -o remount,bind,rw "$data" && umount -l "$data" || exit 1
done <"$note"
rm -f "$note"
rmdir "$dir" /run/schism 2>/dev/null
exit 0
