# Prints how far the machine's clock is from where set.sh found it. restore.sh removes the file only once the clock is back there.
read -r right _ 2>/dev/null <"$file" || { echo '0 ms'; exit 0; }
now=$(boot) && echo "$(((now - right) / 1000000)) ms"
