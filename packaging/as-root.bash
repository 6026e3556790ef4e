#!/usr/bin/env bash
# Runs a command with sudo in a CI job.
#   as-root.bash COMMAND...
# The command gets all variables of the job. They are named one by one, because sudo-rs ignores a bare --preserve-env. The command also
# gets the signal with which the job is cancelled, which the runner may not send to a process of root.
set -u
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
trap 'is_cut=yes; sudo kill -TERM "$(cat "$folder/pid")"' INT TERM
# shellcheck disable=SC2016
sudo --preserve-env="$(compgen -e | paste -s -d , -)" env "PATH=$PATH" \
  sh -c 'umask=$(umask) && umask 022 && echo $$ >"$0" && umask "$umask" && exec "$@"' "$folder/pid" "$@" &
job=$!
# A signal ends `wait` early.
while is_cut=; wait "$job"; status=$?; [ -n "$is_cut" ]; do :; done
exit "$status"
