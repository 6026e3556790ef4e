//! What the containers of each system are known by. Every build has all of it, because an adapter may test a system whose target it lacks,
//! and one system may run beside another.

use std::sync::LazyLock;

use serde::Deserialize;

/// The file `containers.yaml` of a target.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ContainerFacts {
    /// The usual client port.
    pub port: u16,
    /// The programs that serve data.
    pub servers: Vec<String>,
    /// The programs that belong to the system, but serve no data to its clients.
    pub helpers: Vec<String>,
    /// The flags that turn a server into one of those.
    pub helper_flags: Vec<String>,
    /// Patterns for the settings that state the client port.
    pub port_settings: Vec<String>,
    /// Words in the name of a service in which this system coordinates another.
    pub as_coordinator: String,
}

macro_rules! files {
    ($($target:literal),*) => { [$(include_str!(concat!("../../../targets/", $target, "/containers.yaml"))),*] };
}

/// The facts of all systems.
pub static CONTAINERS: LazyLock<Vec<ContainerFacts>> = LazyLock::new(|| {
    let files = files![
        "cassandra",
        "etcd",
        "mariadb",
        "mongodb",
        "nats",
        "postgres",
        "rabbitmq",
        "redis",
        "zookeeper"
    ];
    Vec::from(files.map(|it| serde_yaml::from_str(it).expect("the file is valid")))
});
