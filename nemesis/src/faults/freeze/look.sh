# Reports the state of a process that a freeze fault targets. Prints `frozen` if the fault's cgroup, schism-$1, is frozen. Otherwise,
# runs the command $2, which prints the state of the process. The function `frozen` comes from group.sh, which runs first.
if frozen; then echo frozen; else sh -c "$2"; fi
