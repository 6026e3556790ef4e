# Restores the network links of a pod that a partition has cut, by deleting the nftables table of the cut. $1 is the name of the
# cut.
list
look "$node" && equipped || exit 0
within nft "add table inet schism_$1; delete table inet schism_$1"
