# Prints the state of the system in the pod: `running`, `paused` or `gone`. $1 is the script that looks at the processes from
# inside the pod. It is empty if the pod cannot be paused. The first answer after the end of a pod is about that pod, and later
# answers are about the new one.
if rm "$ended" 2>/dev/null; then echo gone; exit 0; fi
list
look "$node" && [ -n "$runs" ] || { echo gone; exit 0; }
[ -n "$1" ] && equipped || { echo running; exit 0; }
within sh -c "$1" schism look "${id##*/}"
