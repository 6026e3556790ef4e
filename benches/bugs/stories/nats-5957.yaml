# A leader that is cut off takes writes, and comes back when the others have taken few.
target: { adapter: nats, version: "2.10.18", tiny: true }
cluster: { lab: 3 }
workload: set-full
run: { concurrency: 4n }
schedule:
  story: [
    episode plain n1, cut n1, send 2 n1, measure n2+n3, settle,
    episode plain n1, cut n1, send 2 n1, measure n2+n3, settle,
    episode plain n1, cut n1, send 2 n1, measure n2+n3, settle,
  ]
