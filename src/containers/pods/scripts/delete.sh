# Deletes the pod, and waits until the system in it has ended. The arguments are options of `kubectl delete`. Kubernetes gives the
# pod the grace period from its specification or from the options, and then confirms that it has ended. A forced deletion would
# not wait for the end: two pods could then use the same data.
called "$node"
# kubectl must not wait. Waiting needs the permission to watch pods, and without it kubectl mistakes the new pod for the old one.
deleted=$(kubectl delete pod "$pod" --ignore-not-found --wait=false "$@") || exit 1
looks=0
while list && look "$node" && [ -n "$ending" ] && [ -n "$started" ]; do
    [ $looks -lt 300 ] || { echo "the pod $pod did not terminate in time" >&2; exit 1; }
    looks=$((looks + 1))
    sleep 0.3
done
# The new pod may run before anybody asks for the state. So record that the cluster has confirmed the end of the old one.
[ -z "$deleted" ] || : >"$ended"
