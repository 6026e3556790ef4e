# What this system's containers are known by. harness/registry/src/containers.rs describes the keys.
port: 6379
servers: [redis-server, valkey-server, keydb-server, redict-server, redis-stack-server, dragonfly]
helpers: [redis-sentinel, valkey-sentinel, keydb-sentinel]
helper_flags: [--sentinel]
port_settings: ['^(?:REDIS|VALKEY)_PORT(?:_NUMBER)?']
