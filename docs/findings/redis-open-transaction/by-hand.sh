#!/bin/sh
# Repeats the bug with the server's own client. Run it in an empty folder, with the server and its client on the PATH. The argument is
# `redis` or `valkey`. With a second argument, `transaction`, a further transaction follows the crash:
#
#   sh by-hand.sh redis
set -eu
system=$1
cli() { "$system-cli" -s socket --no-raw "$@"; }
start() {
  "$system-server" --port 0 --unixsocket socket --logfile log --save '' --appendonly yes --appendfsync always &
  server=$!
  until [ "$(cli ping 2>&1)" = PONG ]; do kill -0 $server && sleep 0.2; done
}
start
trap 'kill -9 $server 2>/dev/null' EXIT

# The server is killed while it writes a transaction to its file. The large value makes that moment easy to hit.
cli eval "redis.call('set', 'first', 1); redis.call('set', 'second', string.rep('x', 1e8))" 0 >/dev/null 2>&1 &
until [ -s appendonlydir/appendonly.aof.1.incr.aof ]; do kill -0 $server; done
kill -9 $server
wait

start
echo "SET later 1: $(cli set later 1)"
[ "${2:-}" != transaction ] || printf '%s\n' multi 'set a 1' 'set b 1' exec | cli >/dev/null
echo "before a clean restart: $(cli keys '*' | tr '\n' ' ')"
cli shutdown
wait
start
echo "after it: $(cli keys '*' | tr '\n' ' ')"
grep -e Truncating -e MULTI log
