# Runs an HDFS server, and supervises the node's other servers, such as those of HBase. They depend on HDFS. The arguments are
# the command line of the HDFS server. `$servers` has the names of the other servers. This file is appended to a script that
# defines the function `server NAME`, which runs one of the other servers.

# Starts the server $1 in the background, and stores its process ID in a variable named after the server.
start() {
  server "$1" &
  eval "$1=$!"
}

# Stops the servers one after another. HDFS stops last, because the others may need it while they shut down.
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
# Some servers exit if a partition cuts them off. Start them again, as a service manager would.
while kill -0 "$files" 2>/dev/null; do
  sleep 1
  for server in $servers; do
    eval "kill -0 \$$server 2>/dev/null" && continue
    echo "=== schism starts a server that had exited: $server"
    start "$server"
  done
done
echo "the HDFS server has exited"
exit 1
