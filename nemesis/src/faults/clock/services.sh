# The units of the programs that keep a clock right.
units='chrony chronyd ntp ntpd ntpsec ntpd-rs openntpd systemd-timesyncd'
# Prints those that run, on one line. Without systemd there are none.
services() {
  # shellcheck disable=SC2046,SC2086 # These are several words.
  set -- $(systemctl is-active $units 2>/dev/null)
  for unit in $units; do
    case $1 in active | activating) printf '%s ' "$unit" ;; esac
    [ $# = 0 ] || shift
  done
}
