# Shared functions of the tests in this folder, which run schism against real containers. Each test takes two arguments: the path
# of schism, and a new folder for the test's runs and logs.
set -euo pipefail
live=$(dirname "$(realpath "${BASH_SOURCE[0]}")")
examples=$live/../../../examples/containers

fail() {
  echo "FAILED: $*" >&2
  exit 1
}

# Creates the test's folder, and re-executes the test script there, in new namespaces. Pass the script's own arguments to this
# function. The re-executed script gets the single argument `inside`, for which this function does nothing.
go_apart() {
  [ "${1:-}" != inside ] || return 0
  [ $# = 2 ] || fail "usage: $0 SCHISM FOLDER"
  schism=$(realpath -e "$1")
  export schism NO_COLOR=1
  unset SCHISM_RUNS DOCKER_HOST CONTAINER_HOST SSH_AUTH_SOCK
  mkdir "$2"
  cd "$2"
  exec timeout 1200 "$live/../apart.sh" "$live/${0##*/}" inside
}

# Fails the test unless all programs that the arguments name are installed.
needs() {
  for program; do command -v "$program" >/dev/null || fail "this test needs the program $program"; done
}

# Starts a server in a session of its own, with a log file that is named after the program.
serve() { setsid "$@" >"${1##*/}.log" 2>&1 </dev/null & }

# Repeats a command until it succeeds, for three minutes at most.
await() {
  local end=$((SECONDS + 180))
  until "$@" >await.log 2>&1; do
    [ $SECONDS -lt $end ] || fail "$*: $(cat await.log)"
    sleep 0.5
  done
}

# `expect STATUS TEXT ARGUMENT...` runs schism with the ARGUMENTs. It checks that schism exits with STATUS and prints TEXT.
expect() {
  local status=0
  echo "\$ schism ${*:3}"
  "$schism" "${@:3}" 2>&1 | tee schism.log || status=$?
  [ $status = "$1" ] || fail "schism exited with $status; expected $1"
  grep -qF -- "$2" schism.log || fail "schism did not say: $2"
}

# Checks the faults of the latest run. Each argument is a kind of fault. For each kind, at least one fault must have taken
# effect and been healed, and all steps of all faults of that kind must have succeeded.
struck() {
  local kind steps='map(select(.kind == $kind)) | all(.ok) and ["verify", "heal-verify"] - map(.step) == []'
  for kind; do
    jq -se --arg kind "$kind" "$steps" runs/latest/faults.jsonl >/dev/null ||
      fail "$kind: $(jq -c --arg kind "$kind" 'select(.kind == $kind) | [.step, .ok, .detail]' runs/latest/faults.jsonl)"
  done
}

# Checks that etcd passes with linearizable reads and fails with serializable ones, under the same faults. The arguments are the
# flags that name the nodes.
verdicts() {
  expect 0 PASS run "$live/faults.yaml" --progress none "$@"
  struck partition kill pause
  grep -q 'became leader' runs/latest/nodes/*/container.log || fail "the run has not kept the logs of the containers"
  expect 1 FAIL run "$live/faults.yaml" --progress none --serializable "$@"
  struck partition kill pause
}

# Kills schism during a partition, and checks that the partition heals anyway. The calling test must define `tables`, which prints
# the tables of the nodes' packet filters. The arguments are the flags that name the nodes.
orphaned() {
  "$schism" run "$live/orphaned.yaml" "$@" >orphaned.log 2>&1 &
  local run=$!
  await cuts 3
  kill -KILL $run
  wait $run 2>/dev/null || true
  await cuts 0
  expect 0 'removed schism_' heal
}

# Succeeds if the packet filters of the nodes have exactly $1 tables that cut links.
cuts() {
  local all
  all=$(tables) && [ "$(grep -c schism_f <<<"$all")" = "$1" ]
}
