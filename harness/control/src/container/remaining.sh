# Prints the names of the network cuts (partitions) of a container. If the container is running, the command in the arguments
# lists them. Otherwise, the script lists the saved cuts, which will be applied when the container starts again.
if find; then within "$@"; else ls "$cuts" 2>/dev/null; exit 0; fi
