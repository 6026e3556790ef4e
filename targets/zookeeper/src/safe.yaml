# The setups that `schism hunt` may draw. The format is in docs/guides/hunt.md.
- nodes: [1, 3, 5]
  with: [clock]
  progress: [majority]
