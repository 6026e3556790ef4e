# Prints how far off the machine's clock is, in milliseconds. Prints 0 if restore.sh has already corrected the clock.
[ -e "$file" ] || { echo '0 ms'; exit 0; }
read -r base <"$file"
echo "$(($(wall) - $(up) - base)) ms"
