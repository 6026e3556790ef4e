# Checks whether the pod reaches the pod of another node. $1 is that node, $2 is a TCP port, and $3 is a probe script that
# connects to the port from inside the pod. The probe prints its result instead of using its exit status, because kubectl also
# fails if it cannot run anything in the pod. In that case the state of the link is unknown, and this script exits with 127.
list
look "$1"
to=$addresses
look "$node" && [ -n "$runs" ] && [ -n "$to" ] || { echo "one of the two pods is not running" >&2; exit 127; }
(equip) || exit 127
# The list of addresses is split into words here.
case $(within sh -c "$3" schism "$2" $to) in
    reached) exit 0 ;;
    silent) exit 1 ;;
    *) exit 127 ;;
esac
