# What this system's containers are known by. harness/registry/src/containers.rs describes the keys.
port: 5432
servers: [postgres, patroni]
port_settings: ['^PGPORT', '^POSTGRESQL_PORT(?:_NUMBER)?']
