# Resumes the container if it is paused. The functions `state` and `engine` come from engine.sh.
[ "$(state Status)" != paused ] || engine unpause "$id" >/dev/null
