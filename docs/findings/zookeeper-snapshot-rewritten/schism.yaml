target: { adapter: zookeeper, version: 3.10.0 }
cluster: { lab: 3 }
workload: set
repeat: 3  # seen in 5 of 5
run: { settle: 60s }
schedule:
  story:
    - calls 5
    # n3 misses so many writes that it needs a snapshot. For that, n2 must have begun another log file, as it does at a restart.
    - kill n3
    - kill n2
    - start n2
    - calls 600
    # n3 gets it from n2, in an epoch that n1 misses, and no transaction follows.
    - kill n1
    - start n3
    - kill n2 on rename version-#/currentEpoch.tmp at n3 anyway
    # n3 is elected, and dies while it writes that file again.
    - start n1
    - kill n3 on first-write version-#/snapshot.# at n3 anyway
    # It has the newest epoch, so it is elected again.
    - start n3
    - start n2
# schism repro looks for lost-element
