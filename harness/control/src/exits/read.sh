# Prints the size of the record of exits $1, the living processes, a zero byte, and the record from the byte $2 on. In this order, each
# ancestor of a process that had ended at first is among the living or in the record. Prints nothing if there is no record.
[ -f "$1" ] || exit 0
wc -c <"$1" || exit
cat /proc/[0-9]*/stat 2>/dev/null
printf '\0'
# The record is in memory, so a long run frees what it has read.
[ "$2" -lt 4194304 ] || fallocate -p -l "$2" "$1" 2>/dev/null
exec tail -c "+$(($2 + 1))" "$1"
