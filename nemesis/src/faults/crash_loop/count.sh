# Prints how many times the crash loop with the name $1 has killed its target process, or 0 if the loop is not running.
# `find` and `$dir` come from place.sh. This `find` is a shell function that fails if the loop has ended.
if find "$1"; then cat "$dir/$1.count"; else echo 0; fi
