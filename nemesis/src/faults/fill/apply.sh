# Fills the filesystem of each data directory with one file. The function `room` from room.sh checks whether the filesystem may be
# filled, and sets `free` to the free space in KiB.
for data; do
  room "$data"
  file=$data/.schism-fill-$mark
  # `fallocate` takes most of the free space at once, if the filesystem supports this. `head` fills the rest.
  fallocate -l "${free}KiB" "$file" 2>/dev/null
  room "$data"
  head -c $(((free + 64) * 1024)) /dev/zero >>"$file" 2>/dev/null
done
exit 0
