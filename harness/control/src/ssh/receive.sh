# Writes standard input to the file $1, with the mode $2. The command $5 unpacks it, and has $4 seconds. The file must then have $3
# bytes, because a broken connection only looks like the end of the input. No part of the file stays if anything fails.
umask 077
beside="$1.schism-$$"
trap 'rm -f -- "$beside"' EXIT
trap 'exit 1' HUP INT TERM
trap '' PIPE
# shellcheck disable=SC2086 # The command has several words.
timeout -s KILL "$4" $5 >"$beside"
[ "$(wc -c <"$beside")" -eq "$3" ] || { echo "only part of the file arrived" >&2; exit 1; }
chmod "$2" -- "$beside" && mv -fT -- "$beside" "$1"
