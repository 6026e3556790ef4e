# What this system's containers are known by. harness/registry/src/containers.rs describes the keys.
port: 3306
servers: [mysqld, mariadbd]
helpers: [garbd]
