# Prints how far off the machine's clock is, in milliseconds. Prints 0 if restore.sh has already corrected the clock.
# now.sh defines `file`, `wall` and `up`. The first line of $file is the boot time that set.sh saved before it shifted the clock.
# `wall` minus `up` is the boot time according to the shifted clock, so the difference between the two boot times is the shift.
[ -e "$file" ] || { echo '0 ms'; exit 0; }
read -r base <"$file"
echo "$(($(wall) - $(up) - base)) ms"
