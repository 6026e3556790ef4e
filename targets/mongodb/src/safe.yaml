# The setups that `schism hunt` may draw. The format is in docs/guides/hunt.md.
- nodes: [1, 3, 5]
  options: { write_concern: [majority], read_concern: [linearizable] }
  weight: 3
- nodes: [3]
  options: { write_concern: [majority], read_concern: [majority] }
