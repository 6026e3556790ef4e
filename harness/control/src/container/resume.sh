# Resumes the container if it is paused. The functions `state` and `engine`, and the container's ID in $id, come from engine.sh.
[ "$(state Status)" != paused ] || engine unpause "$id" >/dev/null
