# Prints `read-only` if none of the directories is writable. In most shells, `-w` asks the kernel. In BusyBox, it is always true for
# root, so the options of the mount count, too.
for data; do
  mounts "$(readlink -f "$data")"
  [ -w "$data" ] && [ "${top%%,*}" != ro ] && { echo writable; exit 0; }
done
echo read-only
