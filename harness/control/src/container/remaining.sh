# Prints the names of the network cuts (partitions) of a container. If the container is running, the script runs its arguments as
# a command in the container's network namespace, and that command lists the cuts. Otherwise, the script lists the saved cuts, which
# will be applied when the container starts again. `find` and `within` are functions from engine.sh.
if find; then within "$@"; else ls "$cuts" 2>/dev/null; exit 0; fi
