# Prints `restarted` if Kubernetes has restarted the container of the system under test. $1 is the number of restarts before the
# run. If a pod is recreated, its restart count starts again at 0. So a change to 0 does not count as a restart.
# The functions `list` and `look` come from pods.sh. `list` fetches the state of the pods. `look` finds the pod of the node `$node`,
# and sets `$restarts` to its current restart count.
list
look "$node" || exit 0
if [ "${restarts:-0}" -gt 0 ] && [ "$restarts" != "$1" ]; then echo restarted; fi
