# Sends requests to NATS. Arguments: HOME HOSTS PORT FUNCTION ARGUMENT… The password is read from the server's configuration, so
# that no command contains it.
home=$1 hosts=$2 port=$3
shift 3
export LC_ALL=C
set -f
shopt -s extglob
password=$(sed -n 's/.*user: schism, password: "\([^"]*\)".*/\1/p' "$home/nats.conf" | head -n 1)

fail() { echo "$*" >&2; exit 1; }

# Repeats a command until it succeeds, for at most $1 seconds.
within() {
  local limit=$((SECONDS + $1))
  shift
  until "$@"; do
    ((SECONDS < limit)) || return
    sleep 0.2
  done
}

# Prints each value of the field $1 in $answer, if the values are strings.
strings() { grep -o "\"$1\":\"[^\"]*\"" <<<"$answer" | cut -d'"' -f4; }

# Waits for a message, and sets $reply and $size. The caller reads the payload and the end of its line.
message() {
  local words limit=$((SECONDS + 2))
  # The server's pings must not prolong the wait.
  while ((SECONDS <= limit)) && read -r -t 2 -a words <&3; do
    case ${words[0]} in
      PING*) printf 'PONG\r\n' >&3 ;;
      MSG)
        size=${words[-1]%$'\r'} reply=
        ((${#words[@]} < 5)) || reply=${words[3]}
        return 0
        ;;
    esac
  done
  return 1
}

# Sends a request and sets $answer. Arguments: USER SUBJECT BODY. Fails if the answer is an error. The connection stays open.
request() {
  local host
  answer="no answer to $2"
  for host in $hosts; do
    # bash cannot limit the time for connecting, so another process tries first.
    timeout 1 bash -c ": <>/dev/tcp/$host/$port" 2>/dev/null && exec 3<>"/dev/tcp/$host/$port" || continue
    inbox=_INBOX.$$-$RANDOM$RANDOM
    (printf 'CONNECT {"verbose":false,"user":"%s","pass":"%s"}\r\nSUB %s 1\r\nPUB %s %s %s\r\n%s\r\n' \
      "$1" "$password" "$inbox" "$2" "$inbox" "${#3}" "$3" >&3) || continue
    message && read -r -t 2 -N $((size + 2)) answer <&3 || continue
    # Some answers are indented.
    [[ $answer != $'{\n'* ]] || answer=$(sed 's/^ *//; s/": /":/' <<<"$answer" | tr -d '\n')
    [[ $answer != *'"error":{'* ]]
    return
  done
  return 1
}
api() { request schism "\$JS.API.$1" "${2-}"; }
system() { request monitor "$1" "${2-}"; }

# Sets $names to the list in the answer to a request for names.
names() {
  api "$1" '{}' || return
  names=$(sed -n 's/.*":\[\(.*\)\].*/\1/p' <<<"$answer" | tr '",' '  ')
}

# Sets $stream to the stream that the clients use, or else to the one that the health check uses.
main_stream() {
  names STREAM.NAMES || return
  for stream in $names; do [[ $stream == *_probe ]] || break; done
}

# Sets $answer to the state of the cluster, as the leader of the metadata reports it. $all gets the names of all servers.
cluster() {
  system "\$SYS.REQ.SERVER.PING.JSZ" '{"leader_only":true}' && [[ $answer == *'"meta_cluster":'*'"replicas":'* ]] || return
  answer=${answer#*'"meta_cluster":'}
  answer=${answer%%]*}
  all=$(strings leader; answer=${answer#*'"replicas":'} strings name)
}

