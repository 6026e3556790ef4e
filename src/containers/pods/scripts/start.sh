# Waits until Kubernetes has recreated the pod of a node, and until the system under test is running in the new pod. pods.sh
# defines the functions and variables that are used here.
# First remove the marker file which records that the old pod was deleted.
rm -f "$ended"
list
await "$node" || { echo "the cluster has not recreated its pod" >&2; exit 1; }
