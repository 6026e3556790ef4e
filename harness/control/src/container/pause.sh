# Pauses a container, unless it is already paused. The container engine, such as Docker, does the pausing.
# This script runs after `engine.sh`, which defines the functions `state` and `engine`, and sets `$id` to the container's ID.
[ "$(state Status)" = paused ] || engine pause "$id" >/dev/null
