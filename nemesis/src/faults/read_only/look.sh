# Prints `read-only` if none of the directories in the arguments is writable, and `writable` otherwise. In most shells, the test
# `-w` asks the kernel. In BusyBox, this test is always true for root, so the script also checks the options of the mount.
# The function `mounts` comes from mounts.sh. It sets `top` to the options of the last mount at a directory.
for data; do
  mounts "$(readlink -f "$data")"
  [ -w "$data" ] && [ "${top%%,*}" != ro ] && { echo writable; exit 0; }
done
echo read-only
