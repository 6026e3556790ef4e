# Prints how many times the crash loop with the name $1 has killed the process, or 0 if the loop does not run.
if find "$1"; then cat "$dir/$1.count"; else echo 0; fi
