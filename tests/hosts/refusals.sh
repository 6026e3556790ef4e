#!/usr/bin/env bash
# Checks that schism refuses runs that cannot work, and that it explains why. Uses the nodes that cluster.sh creates.
#   refusals.sh STATIC DYNAMIC      a statically linked and a dynamically linked build of schism
set -euo pipefail
static=$1 dynamic=$2

# ends CODE PATTERN COMMAND...: runs the schism command COMMAND against the nodes db1 to db3. The command must exit with CODE,
# and its output must match PATTERN.
ends() {
  local code=$1 words=$2 said status=0
  shift 2
  said=$("$@" --node db1 --node db2 --node db3 2>&1) || status=$?
  printf '$ %s\n%s\n' "$*" "$said"
  [ $status = "$code" ] && tr -s '\n ' ' ' <<<"$said" | grep -- "$words" >/dev/null ||
    { echo "the command exited with $status; expected exit code $code and output that matches: $words"; exit 1; }
}
# Runs the shell script $1 as root on db2. In schism's output, db2 is called n2.
on_db2() { ssh -F "$HOME/.ssh/config" db2 '$(command -v sudo) sh -e' <<<"$1"; }
# Replaces the program $1 on db2 by one that prints $2.
pretend() { on_db2 "file=\$(command -v $1); rm \$file; printf '#!/bin/sh\necho $2\n' >\$file; chmod 755 \$file"; }

ends 0 'n3: etcd.*partition: possible' "$dynamic" doctor etcd
ends 0 PASS "$dynamic" run etcd --faults kill --time 15s --rate 30/s --progress none
ends 2 'linked dynamically.*use the static schism' "$dynamic" run etcd --faults clock
ends 2 'schism does not know how to cut its power' "$static" run etcd --faults power
pretend uname riscv64
ends 4 'n2 cannot run schism: its processor is riscv64' "$static" doctor etcd --faults clock
pretend etcd 'etcd Version: 3.3.25'
ends 4 'etcd 3.3.25 is too old' "$static" run etcd --faults kill
on_db2 'rm "$(command -v flock)" "$(command -v nohup)"'
for command in doctor run; do ends 4 'n2 lacks flock, nohup' "$static" $command etcd; done
