# Heals a network cut (partition) of a container. $1 is the name of the cut, and the other arguments are the command that heals
# it.
lock
rm -f "$cuts/$1"
shift
! find || within "$@" || exit 1
