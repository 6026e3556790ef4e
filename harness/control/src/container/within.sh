# Runs the arguments as a command in the network namespace of the container. Exits with 127 if there is no such namespace here.
find || { echo "the container does not run on this machine with a network of its own" >&2; exit 127; }
within "$@"
