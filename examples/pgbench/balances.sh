#!/bin/sh
# Each transaction of pgbench adds one amount to an account, a teller, a branch and the history. So the four sums are equal.
# Exit status 1 is a violation, and 2 means that the check could not run.
sums=$(psql --no-psqlrc --no-align --tuples-only --field-separator ' ' --command '
  SELECT (SELECT sum(abalance) FROM pgbench_accounts), (SELECT sum(tbalance) FROM pgbench_tellers),
         (SELECT sum(bbalance) FROM pgbench_branches), (SELECT coalesce(sum(delta), 0) FROM pgbench_history)') || exit 2
# shellcheck disable=SC2086
set -- $sums
echo "accounts $1, tellers $2, branches $3, history $4"
[ "$1" = "$2" ] && [ "$2" = "$3" ] && [ "$3" = "$4" ]
