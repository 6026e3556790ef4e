# What this system's containers are known by. harness/registry/src/containers.rs describes the keys.
port: 2181
servers: [zkServer.sh]
port_settings: ['^clientPort', '^ZOO_PORT(?:_NUMBER)?']
as_coordinator: zookeeper zoo zk
