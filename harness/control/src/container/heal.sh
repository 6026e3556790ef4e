# Heals a network cut (partition) of a container. $1 is the name of the cut, and the other arguments are the command that heals
# the cut. That command is skipped if the container is not running. In either case, the script deletes the cut's file in `$cuts`,
# so that the cut is not applied again when the container next starts. `lock`, `find`, `within` and `$cuts` come from engine.sh.
lock
rm -f "$cuts/$1"
shift
! find || within "$@" || exit 1
