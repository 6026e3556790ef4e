# The first node is a router, and the last a member of a shard. The row `mongodb` installs the server.
nodes: 11
run: [mongodb, --workload, list-append, --set, target.sharded=true, --rate, 50/s]
time: 12s
needs: [python3, /opt/schism-releases/mongodb-8.0.23/bin/mongos]
garbage: |
  PYTHONPATH=/var/lib/schism-mongodb python3 -B -c 'import sys, wire
  wire.Server(sys.argv[1]).log_in().call("schism", update="lists", updates=[{"q": {}, "u": {"$push": {"value": "4x2"}}, "multi": True}])' "$ADDRESS"
