# The arm `plain`: partitions, kills and pauses at random intervals, each kind on its own, on servers with their usual settings.
cluster: { lab: 3 }
faults:
  partition: { every: 10s..30s, for: 1s..10s }
  kill: { every: 10s..30s, for: 1s..10s }
  pause: { every: 10s..30s, for: 1s..10s }
