# Checks whether the disk-full fault can fill the filesystems of the data directories. This runs before the system is installed. A
# directory that does not exist yet will be on the filesystem of its parent.
for data; do
  until [ -d "$data" ]; do
    data=${data%/*}
    data=${data:-/}
  done
  room "$data"
done
