# Runs the arguments as a command in the network namespace of the container. Exits with 127 if that namespace is not on this
# machine. The functions `find` and `within` come from engine.sh.
find || { echo "the container is not running on this machine, or has no network namespace of its own" >&2; exit 127; }
within "$@"
