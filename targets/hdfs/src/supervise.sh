# Runs an HDFS server, and supervises the node's other servers, such as those of HBase. They depend on HDFS. The arguments are
# the command line of the HDFS server. `$servers` has the names of the other servers. This file is appended to a script that
# defines the function `server NAME`, which runs one of the other servers. That script may also set two more variables:
# `$farewell` is an extended regular expression for the log line in which a server says why it ends, and `$helper` names a server
# that belongs to schism and not to the system under test.
# shellcheck disable=SC2154,SC2317 # The first part and `eval` set variables, and `trap` calls a function.

log=/proc/$$/fd/1

# Starts the server $1 in the background. Stores its process ID, and the size of the log, in variables named after the server.
start() {
  eval "${1}_from=$(($(wc -c <"$log") + 1))"
  server "$1" &
  eval "$1=$!"
}

# Records that the server $1 has exited. The file `replaced` has all such records. All servers share the log, and soon bury a
# server's last words in it. So the record repeats the line in which the server said why it ends, and the next line, which has the
# exception. The file `last-exit.log` has only the latest record, so that an earlier exit cannot excuse a later one.
record() {
  eval "wait \$$1"
  status=$?
  eval "from=\$${1}_from"
  # Schism keeps 400 characters of a line, and both lines must fit.
  why=$(tail -c "+$from" "$log" | grep -a -E -m 1 -A 1 "${farewell:-^\$.}" | cut -c 1-175 | tr '\n' ' ')
  exited="the server \`$1\` exited with status $status${why:+: $why}"
  printf '=== %s\n' "$exited"
  [ "$1" != "${helper:-}" ] || return 0
  printf '%s\n' "$exited" >last-exit.log
  printf '%s\n' "$exited" >>replaced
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

: >last-exit.log
"$@" &
files=$!
for server in $servers; do start "$server"; done
# Some servers exit if a partition cuts them off. Start them again, as a service manager would.
while kill -0 "$files" 2>/dev/null; do
  sleep 1
  for server in $servers; do
    eval "kill -0 \$$server 2>/dev/null" && continue
    record "$server"
    echo "=== schism starts a server that had exited: $server"
    start "$server"
  done
done
wait "$files"
status=$?
: >last-exit.log
echo "=== the HDFS server exited with status $status"
exit $status
