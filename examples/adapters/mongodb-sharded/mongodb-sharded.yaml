# An adapter with roles: a sharded MongoDB 4.2, which is too old for the driver of `schism run mongodb`. Its eight nodes are
# router, config, shard1-1 to shard1-3, and shard2-1 to shard2-3. This machine needs micromamba, and `pip install pymongo==4.10.1`.
#   sudo schism run examples/adapters/mongodb-sharded/mongodb-sharded.yaml --lab 8 --faults kill@owner,maintenance@shard1~shard2
adapter: mongodb-sharded
port: 27017
stdio: python3 lists.py
workload: list-append
promises: { list-append: snapshot-isolation }
recovers_within: 60s
release: { from: [{ conda: mongodb }], default: 4.2.6, program: mongod }

roles:
  router:
    clients: true
    launch:
      command: mongos --configdb config/{{ roles.config[0].address }}:{{ roles.config[0].port }} --bind_ip {address} --port {port}
  config:
    launch:
      command: mongod --configsvr --replSet config --bind_ip {address} --port {port} --dbpath {data} --wiredTigerCacheSizeGB 0.25 --oplogSize 64
      bootstrap:
        - mongo --quiet {address}:{port} --eval 'rs.initiate(); assert.commandWorked(rs.status())'
  shard:
    groups: 2
    count: 3
    launch:
      command: mongod --shardsvr --replSet {{ group }} --bind_ip {address} --port {port} --dbpath {data} --wiredTigerCacheSizeGB 0.25 --oplogSize 64
      # These steps run on the first node of each shard, each until it succeeds.
      bootstrap:
        - >-
          mongo --quiet {address}:{port} --eval 'rs.initiate({
          _id: "{{ group }}", members: "{all}".split(",").map((host, _id) => ({ _id, host })),
          settings: { electionTimeoutMillis: 1500, heartbeatIntervalMillis: 500, catchUpTimeoutMillis: 1000 } });
          assert.commandWorked(rs.status())'
        - >-
          mongo --quiet {{ roles.router[0].address }}:{{ roles.router[0].port }} --eval 'assert.commandWorked(sh.addShard("{{ group }}/{all}"))'
    primary:
      command: mongo --quiet {address}:{port} --eval 'quit(Number(!db.isMaster().ismaster))'
    chores:
      move-chunk:
        run: >-
          mongo --quiet {{ roles.router[0].address }}:{{ roles.router[0].port }}/config --eval '
          c = db.chunks.findOne({ ns: "test.lists", shard: "{{ group }}" });
          assert.commandWorked(db.adminCommand({ moveChunk: c.ns, bounds: [c.min, c.max], to: "{{ to.group }}" }))'
        look: >-
          mongo --quiet {{ roles.router[0].address }}:{{ roles.router[0].port }}/config --eval '
          db.chunks.count({ ns: "test.lists", shard: "{{ group }}" })'

owner: >-
  mongo --quiet {address}:{port} --eval "db.lists.find({ _id: '$space-$key' }).explain().queryPlanner.winningPlan.shards[0].shardName"
