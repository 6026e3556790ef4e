# Fills the filesystem of each data directory with one file. The function `room` from room.sh checks whether the filesystem may be
# filled, and sets `free` to the free space in KiB. room.sh also sets `mark` to the name of the fault, and leaves only the data
# directories in the arguments.
for data; do
  room "$data"
  file=$data/.schism-fill-$mark
  # If the filesystem supports `fallocate`, that command reserves most of the free space at once. `head` fills the rest.
  fallocate -l "${free}KiB" "$file" 2>/dev/null
  room "$data"
  head -c $(((free + 64) * 1024)) /dev/zero >>"$file" 2>/dev/null
done
exit 0
