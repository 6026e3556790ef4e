# Prints `restarted` if the container's restart policy has restarted the container since the run began. $1 is the number of
# restarts before the run. An explicit start resets the restart count to 0, so a change to 0 does not count as a restart.
# engine.sh runs before this script. It sets $id to the container, and defines `engine`, which calls the container engine.
now=$(engine inspect --type container -f '{{.RestartCount}}' "$id") || exit 127
if [ "$now" -gt 0 ] && [ "$now" != "$1" ]; then echo restarted; fi
