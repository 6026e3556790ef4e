# Sends Erlang expressions to running nodes. Arguments: HOME FUNCTION ARGUMENT...
#
# HOME is the directory of this node's server, which has the secret of the cluster.
export HOME="$1"
shift
cd "$HOME" || exit 1
# The Erlang of conda-forge does not put `erl_call` beside `erl`.
[ -z "${release:-}" ] || PATH=$release/lib/erlang/bin:$PATH

# Sends the expression $3 to the host $1, waits at most $2 seconds, and prints the answer. With `-r`, calls can overlap.
ask() { printf '%s\n' "$3" | timeout "$2" erl_call -r -address "$1:25672" -e; }
# Prints the value of the expression $1 on this node.
value() {
  said=$(ask 127.0.0.1 5 "$1")
  case $said in
    "{ok, "*) printf '%s\n' "$said" | sed 's/^{ok, "*//; s/"*}$//' ;;
    *) echo "${said:-the server does not answer}" >&2 && return 1 ;;
  esac
}
# Sends the expression $2 to the hosts that follow, in turn, until its value is `done`. Gives up after $1 seconds.
finish() {
  until=$(($(date +%s) + $1)) expression=$2
  shift 2
  while :; do
    for host; do
      said=$(ask "$host" 5 "$expression" 2>&1)
      [ "$said" != "{ok, done}" ] || return 0
      [ "$(date +%s)" -lt $until ] || { echo "$host: ${said:-no answer}" >&2 && return 1; }
    done
    sleep 1
  done
}
