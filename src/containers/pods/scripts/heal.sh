# Heals a network partition on one pod, by deleting the nftables table that cuts the pod's links. $1 is the name of the fault.
# The functions `list`, `look`, `equipped` and `within` come from pods.sh.
list
look "$node" && equipped || exit 0
within nft "add table inet schism_$1; delete table inet schism_$1"
