# Prints the boot ID of the kernel, and whether this node may set the kernel's clock. A container must not set it, because the
# clock is shared with the host and all other containers. The second line of the output is `free` if the node may set the clock.
# Otherwise it is the reason: `container`, `forbidden` (no permission) or the name of a time service that cannot be stopped.
# services.sh runs first.
cat /proc/sys/kernel/random/boot_id || exit 1
# Processes outside of containers are in the initial namespaces, which have fixed inode numbers (include/linux/proc_ns.h).
[ "$(readlink /proc/self/ns/pid)" = 'pid:[4026531836]' ] || { echo container; exit 0; }
[ "$(readlink /proc/self/ns/user)" = 'user:[4026531837]' ] || { echo container; exit 0; }
rights=$(sed -n 's/^CapEff:[[:space:]]*//p' /proc/self/status)
# CAP_SYS_TIME is bit 25.
[ $((0x$rights >> 25 & 1)) = 1 ] || { echo forbidden; exit 0; }
if [ -n "$(services)" ]; then echo free; exit 0; fi
grep -hsxE 'chronyd|ntpd|ntp-daemon|systemd-timesyn' /proc/[0-9]*/comm | sed 1q | grep . || echo free
