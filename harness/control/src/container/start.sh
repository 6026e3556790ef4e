# Starts the container unless it is running or paused, and then applies its recorded network cuts (partitions) again. The
# functions, including `find`, come from engine.sh. `lock` holds its lock on file descriptor 9, which the engine must not inherit.
lock
case $(state Status) in
  running | paused) ;;
  *) engine start "$id" >/dev/null 9<&- || exit 1 ;;
esac
find || { echo "the container exited right after it started; its log ends with:" >&2; engine logs --tail 5 "$id" >&2; exit 1; }
# A restarted container has a new network namespace without any cuts, so apply all cuts again.
for cut in "$cuts"/*; do
  [ ! -f "$cut" ] || within sh "$cut" || exit 1
done
