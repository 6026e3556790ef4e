# Defines the function `quietly PACKAGE...`, which installs Debian packages but starts none of their services.

# Creates the temporary file $1, unless it exists. The other arguments are the lines of the file. After the installation, the
# cleanup script `$clear` (see below) removes the file. For this to work, the path must be among those that `quietly` passes to it.
temporary() {
  [ -e "$1" ] && return 0
  made=$1
  shift
  mkdir -p "${made%/*}" && printf '%s\n' "$@" '# schism: for as long as it installs packages' >"$made" && chmod 755 "$made"
}
# Prints the links that make services start at the next boot.
services() { find /etc/systemd/system /etc/rc[S2-5].d -type l 2>/dev/null | LC_ALL=C sort; }
# Installs packages without starting their services, now or at the next boot. Temporary configuration files keep the services from
# starting now (Debian policy, invoke-rc.d(8)). Once no installation is running, a separate process removes these files and the new
# links that would start services at boot. That process does its work even if this script was killed.
quietly() {
  notes=/run/schism-install
  mkdir -p "$notes" && exec 9>"$notes/lock" && timeout 250 flock 9 || { echo "another process is installing packages on this node" >&2; return 1; }
  # Create the directory again, because the process that had the lock before may have removed it.
  mkdir -p "$notes" && services >"$notes/before.$$" || return 1
  setsid sh -c "$clear" clear "$notes" "$notes/before.$$" /usr/sbin/policy-rc.d /etc/postgresql-common/createcluster.conf </dev/null >/dev/null 2>&1 9>&- &
  clearing=$!
  temporary /usr/sbin/policy-rc.d '#!/bin/sh' 'exit 101'
  prepare
  export DEBIAN_FRONTEND=noninteractive
  apt-get install -y --no-install-recommends "$@" >/dev/null 2>&1 ||
    { apt-get update >/dev/null && apt-get install -y --no-install-recommends "$@" >/dev/null; }
  installed=$?
  exec 9>&-
  wait "$clearing"
  return $installed
}
# A hook that `quietly` calls just before the installation. A target can redefine it to create more temporary files.
prepare() { :; }
# The cleanup script. Its arguments are the directory with the lock, a file that lists the service links from before the
# installation, and the paths of the temporary files.
clear='
notes=$1 before=$2
shift 2
exec 9>"$notes/lock"
# Wait for the end of the installation. The installing shell and apt-get both hold the lock, so apt-get still holds it if the
# shell was killed.
flock 9
for file; do
  tail -n 1 "$file" 2>/dev/null | grep -q "^# schism: " && rm -f "$file"
done
find /etc/systemd/system /etc/rc[S2-5].d -type l 2>/dev/null | LC_ALL=C sort | LC_ALL=C comm -13 "$before" - |
  while IFS= read -r service; do rm -f "$service"; done
rm -f "$before"
ls "$notes"/before.* >/dev/null 2>&1 || rm -rf "$notes"
'
