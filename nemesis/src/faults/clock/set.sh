# Shifts the machine's clock by $1 milliseconds. Before that, the script stops any services that synchronize the clock, such as
# chrony. It saves the boot time and the names of these services in $file, for restore.sh. If $file already exists, the script has
# run before, and does nothing.
# now.sh runs first. It defines $file, `set_clock`, `wall` (the time of the clock) and `up` (the uptime). Times are in milliseconds.
[ ! -e "$file" ] || exit 0
mkdir -p "${file%/*}"
{
  echo $(($(wall) - $(up)))
  for daemon in chrony chronyd ntp ntpd ntpsec systemd-timesyncd openntpd; do
    systemctl is-active --quiet "$daemon" 2>/dev/null && echo "$daemon"
  done
} >"$file.new" && mv "$file.new" "$file" || exit 1
sed 1d "$file" | while read -r daemon; do systemctl stop "$daemon"; done
set_clock $(($(wall) + $1))
