//! The interface of a database system that users can test by its name: `schism run etcd`.

use control::Node;
use serde::{Serialize, de::DeserializeOwned};

use crate::{
    Attaching, ClientCertificate, ErrorClass, FailurePolicy, Release, Servers, Service, Software,
};

/// A system that `schism run NAME` starts on the nodes of a cluster.
pub trait Product: Send + Sync + 'static {
    /// The options of the system: a struct with `#[serde(default)]`. In a configuration, they are under `target:`, beside the
    /// key `adapter`, which names the system. On the command line, they are set by `--set target.NAME=VALUE`.
    type Options: Default + Serialize + DeserializeOwned;

    /// The name of the system.
    const NAME: &'static str;
    /// A description of the system and its requirements, in one line.
    const ABOUT: &'static str;

    /// The name and description of each option, for the manual. An option of [`Deployment`](crate::Deployment) is listed at the
    /// place that it has here, and otherwise after the target's own.
    const OPTIONS: &'static [(&'static str, &'static str)];

    /// Every class of errors that the system's clients record, for `schism explain`. Use the classes of the target's
    /// [`ErrorTable`](crate::ErrorTable).
    const ERROR_CLASSES: &'static [ErrorClass] = &[];

    /// This system's own defaults for the settings of a run. Each entry is a configuration key with a value, such as
    /// `("workload", "queue")` or `("run.time", "2m")`.
    const DEFAULTS: &'static [(&'static str, &'static str)] = &[];

    /// The setups in which the system keeps its promises, as YAML. `schism hunt` draws each cluster from this list. Without a list,
    /// it keeps the options and the number of nodes as they are. The guide to `schism hunt` describes the format.
    const SAFE: &'static str = "";

    /// The timers of its [`SOFTWARE`](Self::SOFTWARE). A target that names any to divide has the option `pace`.
    const TIMERS: Option<crate::Timers> = None;

    /// How to read a login from a Compose file.
    const IMAGE: Option<crate::ImageSettings> = None;

    /// The options that change only what the clients do. The schedule `sweep` varies them on a server that keeps running, and needs
    /// [`System::drop_tables`](control::System::drop_tables) for that.
    const CLIENT_OPTIONS: &'static [&'static str] = &[];

    /// Returns a `Service` that can run the system on `nodes`, and that lists the workloads which the system serves. This function
    /// does nothing on the nodes yet. An error describes what is wrong with the options. Schism also calls this function with an
    /// empty `nodes`, to find out which workloads the system serves.
    fn service(options: Self::Options, nodes: Vec<Node>) -> Result<Service, String>;

    /// The server, if users can choose its release and its settings. The target then has the options of
    /// [`Deployment`](crate::Deployment) beside its own, and schism calls [`deployed`](Self::deployed) instead of `service`.
    const SOFTWARE: Option<&'static Software> = None;

    /// Returns a `Service` like [`service`](Self::service), for the release and the settings that the user chose.
    fn deployed(
        options: Self::Options,
        _release: Release,
        nodes: Vec<Node>,
    ) -> Result<Service, String> {
        Self::service(options, nodes)
    }

    /// Whether schism can test servers of this system that other people run: `--at HOST:PORT`.
    const ATTACHES: bool = false;

    /// Returns a `Service` for testing servers that other people run. Starting this service does nothing to the servers. Stopping
    /// it removes the data of the run, and does nothing else. An error describes what is wrong with the options. There is a
    /// certificate for the clients only if [`ATTACHING`](Self::ATTACHING) allows one.
    fn attached(
        _options: Self::Options,
        _servers: Servers,
        _certificate: Option<ClientCertificate>,
    ) -> Result<Service, String> {
        Err(format!("{} does not support --at", Self::NAME))
    }

    /// The URLs and the kinds of login that `--at` accepts.
    const ATTACHING: Attaching = Attaching::PLAIN;

    /// Says how this many nodes may fail, wherever they run: started by schism, in containers, or under a supervisor. The
    /// [`System`](control::System) adds only what follows from the settings that schism itself gives the servers.
    fn failings(_options: &Self::Options, _nodes: usize) -> FailurePolicy {
        FailurePolicy::default()
    }

    /// Returns a suffix for the name of the run if these options change what the system promises. An example is `serializable`
    /// in the name `etcd-serializable`.
    fn variant(_options: &Self::Options) -> Option<String> {
        None
    }
}
