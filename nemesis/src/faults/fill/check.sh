# Checks whether the disk-full fault can fill the filesystems of the data directories. This script runs before the system under test
# is installed, so a directory may not exist yet. In that case, the script checks the nearest existing ancestor, which is on the
# filesystem where the directory will be created.
# room.sh runs first, and leaves only the data directories as arguments. It defines the function `room`, which exits the script if
# a filesystem is not safe to fill.
for data; do
  until [ -d "$data" ]; do
    data=${data%/*}
    data=${data:-/}
  done
  room "$data"
done
