# Prints how many packets the firewall rules of a network partition have dropped in a pod. $1 is the name of the partition.
# The functions `list`, `look`, `equipped` and `within` come from pods.sh.
list
look "$node" && equipped || { echo "its pod has no partition rules" >&2; exit 1; }
table=$(within nft list table inet "schism_$1") || exit 1
sum=0
for n in $(printf '%s\n' "$table" | sed -n 's/.*counter packets \([0-9]*\) .*/\1/p'); do sum=$((sum + n)); done
echo "$sum"
