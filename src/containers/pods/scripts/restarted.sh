# Prints `restarted` if Kubernetes has restarted the container of the system under test. $1 is the number of restarts before the
# run. The count of a recreated pod starts at 0, so a change to 0 is not a restart.
list
look "$node" || exit 0
if [ "${restarts:-0}" -gt 0 ] && [ "$restarts" != "$1" ]; then echo restarted; fi
