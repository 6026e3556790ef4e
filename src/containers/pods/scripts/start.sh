# Waits until the cluster has made the pod anew and the system runs in it.
rm -f "$ended"
list
await "$node" || { echo "the cluster has not made its pod anew" >&2; exit 1; }
