# What this system's containers are known by. harness/registry/src/containers.rs describes the keys.
port: 5672
servers: [rabbitmq-server]
