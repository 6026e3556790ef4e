# What this system's containers are known by. harness/registry/src/containers.rs describes the keys.
port: 2379
servers: [etcd]
port_settings: ['listen.client.urls\W+http[^,\s]*']
as_coordinator: etcd
