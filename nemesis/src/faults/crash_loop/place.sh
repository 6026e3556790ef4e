# Shared by the scripts for crash loops, which kill a process again and again. Sets `dir` to the directory with the files of the
# loops. A loop with the name NAME has three files:
#   NAME        the pid file, which holds the loop's process ID and start time
#   NAME.count  the number of kills so far
#   NAME.stop   a file that tells the loop to end
dir=/run/schism/loops
[ "$(id -u)" = 0 ] || dir=/tmp/schism-loops-$(id -u)
# Sets `pid` to the process ID of the loop with the name $1. Fails if the loop has ended. The start time is compared too, so that
# another process that reuses the ID is not mistaken for the loop.
find() {
  read -r pid start 2>/dev/null <"$dir/$1" || return 1
  stat=$(cat "/proc/$pid/stat" 2>/dev/null) || return 1
  stat=${stat##*) }
  [ "${stat%% *}" != Z ] && [ "$(echo "$stat" | cut -d' ' -f20)" = "$start" ]
}
