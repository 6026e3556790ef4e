# Pauses the container through the engine, unless it is already paused.
[ "$(state Status)" = paused ] || engine pause "$id" >/dev/null
