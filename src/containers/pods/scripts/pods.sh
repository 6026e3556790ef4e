# The functions that all scripts for pods share. The first six arguments of every script are the command line of kubectl, the
# command line that lists the pods, the container with the tools for faults, the image of this container if schism adds it, the
# directory with the current names of pods, and the node.
kubectl=$1 list=$2 tools=$3 image=$4 names=$5 node=$6
shift 6
# A marker file that says that the pod of the node has ended. `state.sh` removes it when it reports the end.
ended=$names/ended_$node
# The longest time for one call of kubectl, in seconds.
patience=20
kubectl() { eval "timeout -s KILL $patience $kubectl \"\$@\""; }
# Asks for all pods. Without an answer, nothing is known about them, and the script ends with 127.
list() { pods=$(eval "timeout -s KILL $patience $list") || exit 127; }
# Sets `pod` to the current name of a node's pod. This is the name of the node, unless the pod was replaced by one with another
# name, which is then stored in a file.
called() {
    pod=$1
    [ ! -r "$names/$1" ] || read -r pod <"$names/$1"
}
# Looks for the pod of a node in the answer of `list`. Fails if the pod does not exist. Sets these variables, which may be empty:
# `runs` has the time since which the system under test runs, `restarts` and `id` belong to its container, `ready` has the time
# since which the added container runs, `added` has the name of that container, and `why` says why it does not run.
# `ending` is set if the pod is being deleted, and `started` is like `runs`, but stays set until the system has ended.
look() {
    called "$1"
    while IFS='|' read -r name ending started restarts id ready added why addresses; do
        [ "$name" = "$pod" ] || continue
        # The processes of a pod that is being deleted may still run, but not for long.
        runs=$started
        [ -z "$ending" ] || runs=
        return 0
    done <<PODS
$pods
PODS
    runs='' added='' addresses=''
    return 1
}
# Waits until the system runs in the pod of a node, because Kubernetes may be recreating the pod. Fails after 20 seconds.
await() {
    looks=0
    until look "$1" && [ -n "$runs" ]; do
        [ $looks -lt 40 ] || return 1
        looks=$((looks + 1))
        sleep 0.5
        list
    done
}
# Returns whether the pod has a container with the tools for faults. A recreated pod does not have the container that schism
# added. Such a pod has a new network, too, and none of its processes was ever stopped.
equipped() { [ "$tools" != schism ] || [ -n "$added" ]; }
# Makes sure that the pod has the tools. Kubernetes can add a container to a running pod, but cannot remove it again.
equip() {
    [ "$tools" = schism ] || return 0
    # Another fault may add the container at the same moment. Then this attempt fails.
    if [ -z "$added" ] && ! kubectl debug "$pod" "--image=$image" --profile=netadmin -c schism -- sleep infinity >/dev/null; then
        list
        look "$node" && [ -n "$added" ] || exit 1
    fi
    looks=0
    until [ -n "$ready" ]; do
        if [ $looks -ge 60 ]; then
            why=${why:-it has exited, and cannot be added again until the pod is recreated}
            echo "the container schism is not running in the pod $pod: $why" >&2
            exit 1
        fi
        looks=$((looks + 1))
        sleep 0.5
        list
        look "$node" || { echo "the pod $pod has terminated" >&2; exit 1; }
    done
}
# Runs a program in the container with the tools.
within() { kubectl exec "$pod" -c "$tools" -- "$@"; }
