# Runs the arguments as a command in the network namespace of the container. Exits with 127 if there is no such namespace here.
find || { echo "the container is not running on this machine, or has no network namespace of its own" >&2; exit 127; }
within "$@"
