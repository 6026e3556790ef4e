# Prints the state of the container: `running`, `paused` or `gone`. Exits with 127 if the state cannot be read.
# This script runs after `engine.sh`, which defines the function `state`.
said=$(state Status) || exit 127
case $said in running | paused) echo "$said" ;; *) echo gone ;; esac
