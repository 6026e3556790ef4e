# Cuts network links of a container. $1 is the name of the cut. Standard input has the script that makes the cut. That script is
# saved, so that it can run again after the container restarts. `lock`, `find` and `within` are functions from engine.sh.
lock
cat >"$cuts/$1" || exit 1
# If the container is not running, start.sh applies the cut later.
! find || within sh "$cuts/$1" || { rm -f "$cuts/$1"; exit 1; }
