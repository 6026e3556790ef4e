# Removes the read-only mounts of a fault. $1 is the name of the fault. Files that are open in these mounts stay open, and become
# writable again. If another fault has mounted something over the same directory, that mount must be removed first.
# Each line of the file $note, written by apply.sh, gives a directory's number of mounts before the fault, and then its path.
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
