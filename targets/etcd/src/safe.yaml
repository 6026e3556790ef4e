# The setups that `schism hunt` may draw. The format is in docs/guides/hunt.md.
- nodes: [1, 3, 5]
  with: [clock]
  progress: [majority]
# By default, watchers ask only newer versions for progress.
- nodes: [1]
  options: { progress: [true] }
  workloads: [watch]
  weight: 0.1
