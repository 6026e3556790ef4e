# Pauses the container through the container engine, such as Docker, unless it is already paused.
[ "$(state Status)" = paused ] || engine pause "$id" >/dev/null
