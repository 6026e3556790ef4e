# The built-in defaults. Precedence: flags > SCHISM_… variables > configuration file > these defaults.
version: 1               # the version of this format

target:
  adapter: embedded      # name of a target, or the file of an adapter; a run must name one. Its options go beside this key (schism list targets)

cluster:                 # { lab: 5 }, or { nodes: [db1, db2, db3], ssh: { user: admin } }, or { compose: docker-compose.yml }
  lease: 15s             # if schism dies, each node undoes its own faults after this time

workload: register       # the workload to run, or several at once, as in register+set-full; schism list workloads shows all

faults: [partition, kill, pause]   # on a single node, without partition
schedule: overlapping    # overlapping, one-at-a-time, mix, search, crashes, story; or { sequence: [...] }, { script: [...] }, { quiet: {...} }

run:
  time: 60s              # how long clients and faults run
  concurrency: 4n        # number of clients; 4n means four per node
  rate: 1000/s           # operations to start per second, or unlimited; several workloads share them
  reads: 0.5             # the share of reads in register, set-full, counter and bank, and of read steps in transactions
  op_timeout: 5s         # how long an operation may take before its outcome counts as unknown
  impatient: 0s          # unless 0s, every other client of a node gives up its operations after this time, and only the others wait for op_timeout
  settle: 15s            # how long the cluster may take to recover after all faults are healed; without this or recovers_within, an adapter gets three minutes
  seed: random           # the seed of all random choices; a run prints the one that it has drawn
  fail_fast: false       # stop the clients at the first violation seen during the run, unless the baseline accepts any finding
  warn_only: []          # findings about nodes that do not fail the run: all, or some of crashed, no-restart, no-recovery, corrupt-value, diverged, suspicious-log, broken-assertion
  fail_on_leads: false   # also fail on the weaker signs of a bug in a log, such as a digest mismatch; a panic or a failed assertion always fails
  log_patterns: []       # regular expressions for further suspicious log lines in the logs
  availability: 0        # the share of the operations that must succeed: a number from 0 to 1, or total
  progress: {}           # the longest outage during a partition, as in { majority: 5s, partial: 10s }; a longer one fails the run
  long_after: 256        # megabytes of journal after which it is compressed, and the run is checked in windows
  filesystem: simulated  # what decides the losses of a power failure: schism's model of a disk, or ext4 or xfs in an image
  write_back: 35s        # the age at which the simulated disk keeps a write that was not synced, as Linux does
  synced_start: false    # a power failure spares what was written before the workload began, as on a cluster that has run for a while
  silent_power: false    # in a lab, a node without power sends nothing, and leaves half-open connections; otherwise they are closed
  residents: false       # in the run's own lab, a process on each node runs the commands in place of SSH, as in hunts, rounds and crash states
  optional_steps: false  # a written step that does not happen, such as an election, is only listed, and the run can pass
  audit: false           # before the final reads, restart all nodes, let each lead, and compare their data and catalogues

cases: []                # [{ workload: register, faults: [none, partition+kill], seeds: 3 }]: if any cases are listed, they run instead of the single workload and faults above
repeat: 1                # how many times to run each case, each time with a different seed
retry_errors: 0          # how many times to retry a case after an infrastructure error
jobs: 1                  # how many cases to run at the same time; each of them needs its own cluster
