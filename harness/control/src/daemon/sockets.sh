# Prints the sockets of a node, the processes that hold them, and which of these belong to the daemon: see ../sockets.rs. The
# functions come from find.sh and family.sh. If the daemon has a network of its own, the sockets are those of that network.
family 0
echo "family $family"
network=/proc/${leader:-self}/net
[ -r "$network/tcp" ] || network=/proc/self/net
cat "$network/tcp" || exit 1
cat "$network/tcp6" 2>/dev/null
echo udp
cat "$network/udp" "$network/udp6" 2>/dev/null
# shellcheck disable=SC2010
LC_ALL=C ls -l /proc/[0-9]*/fd 2>/dev/null | grep -e '^/proc/' -e 'socket:\['
grep -s '' /proc/[0-9]*/comm /dev/null
exit 0
