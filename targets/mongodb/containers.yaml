# What this system's containers are known by. harness/registry/src/containers.rs describes the keys.
port: 27017
servers: [mongod, mongos]
helper_flags: [--configsvr, --shardsvr]
port_settings: ['^MONGODB_PORT(?:_NUMBER)?']
