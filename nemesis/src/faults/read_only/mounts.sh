# Shared definitions for the scripts of the fault that makes directories read-only. The first argument of each script is
# the name of the fault. The file `$note` lists the directories that the fault has changed.
dir=/run/schism/read-only
note=$dir/$1
# Usage: `mounts DIRECTORY`. Sets `count` to the number of mounts at DIRECTORY, and `top` to the options of the newest of these
# mounts. The newest mount is listed last, because the kernel lists mounts in the order in which they were made.
mounts() {
  count=0 top=
  while read -r id parent device root point options rest; do
    [ "$point" = "$1" ] || continue
    count=$((count + 1))
    top=$options
  done </proc/self/mountinfo
}
