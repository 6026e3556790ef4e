# Corrects the clock that set.sh has shifted, and starts the time services that it has stopped. now.sh runs first.
[ -e "$file" ] || exit 0
if read -r right services <"$file"; then
  boot "$right" >/dev/null || exit 1
  # shellcheck disable=SC2086 # These are several names.
  if [ -n "$services" ]; then
    # After several starts in a short time, systemd refuses the next.
    systemctl reset-failed $services 2>/dev/null
    systemctl start $services || exit 1
  fi
fi
rm -f "$file"
rmdir "${file%/*}" 2>/dev/null
exit 0
