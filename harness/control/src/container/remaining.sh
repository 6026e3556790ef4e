# Prints the names of the network cuts (partitions) of a container. If the container is running, the script runs the command "$@"
# in the container's network namespace, and that command lists the cuts. Otherwise, the script lists the cuts that are saved in the
# directory $cuts. They will be applied when the container starts again. engine.sh defines $cuts and the functions `find` (succeeds
# if the container is running) and `within`.
if find; then within "$@"; else ls "$cuts" 2>/dev/null; exit 0; fi
