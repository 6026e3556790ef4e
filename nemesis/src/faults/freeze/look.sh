# Prints `frozen` if the cgroup of the freeze fault named $1 is frozen. Otherwise, runs the command $2, which prints the state of
# the process.
if frozen; then echo frozen; else sh -c "$2"; fi
