# Shared functions of the clock fault scripts. `wall` prints the milliseconds since 1970, and `up` prints the milliseconds since
# the machine booted. Setting the clock does not affect the output of `up`.
wall() { date +%s%3N; }
up() { read -r up _ </proc/uptime && echo "$up" | sed 's/\.//; s/^0*//; s/$/0/'; }
# Sets the clock to $1 milliseconds since 1970.
set_clock() { date -s "@$(($1 / 1000)).$(printf %03d $(($1 % 1000)))" >/dev/null; }
# The file in which set.sh saves what restore.sh needs.
file=/run/schism/machine-clock
