# Runs the server of HDFS, whose command is in the arguments, and the servers whose names are in `$servers`. The script before
# this one defines the function `server NAME`, which runs one of them.

# Starts the server $1 in the background, and sets the variable with its name to its process ID.
start() {
  server "$1" &
  eval "$1=$!"
}

# Ends the servers one after another. They may still need HDFS while they end.
end() {
  for server in $servers; do
    eval "kill \$$server; wait \$$server"
  done
  kill "$files"
  wait "$files"
  exit 0
}
trap end TERM

"$@" &
files=$!
for server in $servers; do start "$server"; done
# Some servers end themselves if they were cut off. Start them again, as a service manager would.
while kill -0 "$files" 2>/dev/null; do
  sleep 1
  for server in $servers; do
    eval "kill -0 \$$server 2>/dev/null" && continue
    echo "=== schism starts the ended server again: $server"
    start "$server"
  done
done
echo "the server of HDFS has ended"
exit 1
