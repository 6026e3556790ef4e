# Sets `$family` to `redis` or `valkey`, with which the names of the programs of the node's release begin.

# Succeeds if the release has the program $1. Without a release, any program of the node counts.
has() { case $(command -v "$1") in "${release:-}"/*) ;; *) return 1 ;; esac }
family=redis
has redis-server || ! has valkey-server || family=valkey
export family
