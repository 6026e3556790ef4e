#!/bin/sh
# Writes two authorities, `ca` and `other`, and certificates of the first into this folder. Each NAME.pem has a NAME.key.
set -eu
key='-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes'
for name in ca other; do
  # shellcheck disable=SC2086
  openssl req -x509 $key -subj "/CN=$name" -keyout "$name.key" -out "$name.pem"
done
issue() {
  # shellcheck disable=SC2086
  openssl req $key -subj "/O=$1" -addext "subjectAltName=$2" -keyout "$1.key" |
    openssl x509 -req -CA ca.pem -CAkey ca.key -copy_extensions copy -days "$3" -out "$1.pem"
}
issue server IP:127.0.0.1 2
issue expired IP:127.0.0.1 -1
issue service DNS:db 2
issue client DNS:client 2
