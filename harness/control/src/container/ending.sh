# Prints how the container last ended: its exit code, or `out of memory`. Prints nothing if that is unknown.
# engine.sh runs before this script. It sets $id to the container, and defines `engine`, which calls the container engine.
said=$(engine inspect --type container -f '{{.State.Status}} {{.State.ExitCode}} {{.State.OOMKilled}}' "$id") || exit 127
case $said in
  running* | paused*) ;;
  *true) echo "out of memory"; exit 0 ;;
  *) said=${said#* }; echo "${said%% *}"; exit 0 ;;
esac
# A start erases the last ending from the container's state, but Docker remembers its latest events. The event `oom` usually comes
# just before `die`, and sometimes just after it.
engine events --since 1 --until "$(date +%s.%N)" --filter "container=$id" --filter event=die --filter event=oom \
  --format '{{.Action}} {{index .Actor.Attributes "exitCode"}}' 2>/dev/null | {
  code='' starved='' lately=''
  while read -r event number; do
    case $event in
      oom) lately=yes ;;
      die) code=$number starved=$lately lately='' ;;
    esac
  done
  if [ -n "$starved" ] || [ "$code$lately" = 137yes ]; then echo "out of memory"; else echo "$code"; fi
}
