# Watches from later revisions are open on a follower while it loads a snapshot. A leader sends one only every 30 seconds, unless it restarts.
target: { adapter: etcd, version: "3.5.21", tiny: true }
cluster: { lab: 3 }
workload: revisions
workloads: { revisions: { without: [commit-if, compact, grant] } }
run: { concurrency: 80n }
schedule:
  story: [
    episode late n1, hold n3, reset n3, flood n1, wait 3s, reset n3, send 60 n3, wait 100ms, heal, wait 1s, kill n1, settle,
    episode late n1, hold n3, reset n3, flood n1, wait 3s, reset n3, send 60 n3, wait 100ms, heal, wait 1s, kill n1, settle,
    episode late n1, hold n3, reset n3, flood n1, wait 3s, reset n3, send 60 n3, wait 100ms, heal, wait 1s, kill n1, settle,
    episode late n1, hold n3, reset n3, flood n1, wait 3s, reset n3, send 60 n3, wait 100ms, heal, wait 1s, kill n1, settle,
  ]
