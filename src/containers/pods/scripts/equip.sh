# Makes sure that the pod of a node has a container with the tools that inject faults, and that this container is allowed to
# change the packet filter. The functions used here are defined in pods.sh.
list
look "$node" && [ -n "$runs" ] || { echo "its pod is not running" >&2; exit 1; }
equip
within nft list tables >/dev/null
