# Prints how many times the crash loop with the name $1 has killed its target process, or 0 if the loop is not running.
if find "$1"; then cat "$dir/$1.count"; else echo 0; fi
