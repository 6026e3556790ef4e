# Corrects the machine's clock after set.sh has shifted it, and starts the time synchronization services that set.sh stopped. The
# correct time is the uptime plus the boot time that set.sh saved. If set.sh changed nothing, this script does nothing.
# now.sh runs first, and defines `up`, `set_clock` and $file. That file holds the boot time, and then one service per line.
[ -e "$file" ] || exit 0
read -r base <"$file"
set_clock $((base + $(up))) || exit 1
sed 1d "$file" | while read -r daemon; do systemctl start "$daemon"; done
rm -f "$file" && rmdir "${file%/*}" 2>/dev/null
true
