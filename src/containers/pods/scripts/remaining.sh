# Prints the names of the network partitions (cuts) that are still in force in the pod. Each cut is an nftables table.
list
look "$node" && equipped || exit 0
tables=$(within nft list tables) || exit 1
printf '%s\n' "$tables" | sed -n 's/^table inet schism_\(f[0-9][0-9]*\)$/\1/p'
