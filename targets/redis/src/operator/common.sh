# What all tasks of an operator share. Arguments: HOME ADDRESS MATES SENTINELS FUNCTION ARGUMENT...
#
# HOME is the directory of this node's server, and ADDRESS is the node's address. MATES lists the addresses of all servers with the same
# keys, and SENTINELS those of the nodes that run only a sentinel. The scripts that follow this one define the functions.
cd "$1" || exit 1
me=$2 port=6379
export mates="$3" sentinels="$4"
shift 4
REDISCLI_AUTH=$(sed -n 's/^requirepass //p' redis.first)
export REDISCLI_AUTH

# Sends a command to the host $1 at the port $2, and prints the answer. Fails without an answer, or if the answer is an error.
ask() {
  at=$1 at_port=$2
  shift 2
  answer=$(timeout 3 "${family:?}-cli" -e --raw -h "$at" -p "$at_port" "$@" 2>&1) || {
    trouble="$at, $1 $2: ${answer:-no answer}"
    return 1
  }
  printf '%s\n' "$answer" | tr -d '\r'
}
# Sends a command to the server at $1.
server() {
  at=$1
  shift
  ask "$at" $port "$@"
}
# Prints the field $2 of the INFO of the server at $1.
field() { server "$1" INFO | sed -n "s/^$2://p" | grep .; }
is_primary() { [ "$(field "$1" role)" = master ]; }
# Succeeds if the server at $1 replicates from the server at $2.
follows() { [ "$(server "$1" ROLE | head -n 4 | tr '\n' ' ')" = "slave $2 $port connected " ]; }
# Repeats a command until it succeeds, for at most $1 seconds. $2 says what is wrong if it never does. Calls cannot be nested.
await() {
  until=$(($(date +%s) + $1)) wrong=$2 trouble=
  shift 2
  until "$@" >/dev/null; do
    [ "$(date +%s)" -lt $until ] || fail "$wrong"
    sleep 0.2
  done
}
fail() {
  echo "$1${trouble:+ ($trouble)}" >&2
  exit 1
}
leads() { if is_primary "$me"; then echo leads; else echo follows; fi; }
