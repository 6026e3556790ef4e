# Sets `dir` to the directory of a dead-man's timer. $1 is the name of the timer, which undoes all faults on the node if schism dies.
# Only the user who runs the timer can read the directory. This script also defines two functions. `beat` records a heartbeat,
# which tells the timer that schism is still alive. `late` reports that the timer has expired, and then exits the shell.
if [ "$(id -u)" = 0 ] && [ -d /run ]; then
    dir=/run/schism/$1
else
    dir=/tmp/schism-$(id -u)-$1
fi
beat() {
    read -r up rest </proc/uptime &&
        echo "${up%%.*}" >"$dir/.beat.$$" &&
        mv "$dir/.beat.$$" "$dir/beat"
}
late() {
    echo "the node's own timer has expired and is undoing the faults that it knows of" >&2
    exit 75
}
