# Waits until Kubernetes has recreated the pod of a node, and the system under test runs in it. The functions come from pods.sh.
rm -f "$ended"
list
await "$node" || { echo "the cluster has not recreated its pod" >&2; exit 1; }
