# Prints `restarted` and the time of the restart, if the container's last start was a restart by its policy during the run. $1 is
# the number of restarts before the run, and $2 is the time of the last start before the run. An explicit start resets the restart
# count to 0, so the count alone cannot tell restarts apart.
# engine.sh runs before this script. It sets $id to the container, and defines `engine`, which calls the container engine.
said=$(engine inspect --type container -f '{{.State.Status}} {{.RestartCount}} {{json .State.StartedAt}}' "$id") || exit 127
status=${said%% *} said=${said#* }
count=${said%% *} since=$(echo "${said#* }" | tr -d '"')
# The engine counts a restart before it carries it out.
[ "$status" != restarting ] && [ "$count" -gt 0 ] || exit 0
if [ "$count" != "$1" ] || [ "$since" != "${2:-$since}" ]; then echo "restarted at $since"; fi
