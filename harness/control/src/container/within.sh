# Runs the arguments as a command in the network namespace of a container. Exits with 127 if that namespace is not on this
# machine. engine.sh runs first: it reads the container's ID, and defines the functions `find` and `within`.
find || { echo "the container is not running on this machine, or has no network namespace of its own" >&2; exit 127; }
within "$@"
