# Stops the time services, and shifts the machine's clock by $1 milliseconds. It can be repeated. now.sh and services.sh run first.
if [ ! -e "$file" ]; then
  right=$(boot) && mkdir -p "${file%/*}" && echo "$right $(services)" >"$file" || exit 1
fi
read -r right services <"$file" || exit 1
# shellcheck disable=SC2086 # These are several names.
[ -z "$services" ] || systemctl stop $services || exit 1
boot $((right + $1 * 1000000)) >/dev/null
