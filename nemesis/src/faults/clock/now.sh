# The beginning of the scripts that change a machine's clock. $1 is schism's program on the node.
helper=$1
shift
# The kernel's uptime is not affected if the clock is set. So the clock is described by the time of the boot according to it, in
# nanoseconds since 1970. `boot` prints that time, and `boot TIME` sets the clock to fit it.
boot() { "$helper" node clock boot "$@"; }
# The file in which set.sh saves the right time of the boot, and after it the time services that ran. A reboot removes it, and also
# ends the fault: the kernel then reads the hardware clock, which was not changed.
file=/run/schism/machine-clock
