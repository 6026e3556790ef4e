//! Connects a run to existing servers, which schism did not start. A run keeps all its data in one database, which is
//! removed at the end of the run.

use std::{marker::PhantomData, sync::Arc};

use control::Password;
use kit::{
    Attached, Attaching, ClientCertificate, ConnectError, ExternalServers, Login, Node, Replicas,
    Servers, Service,
};
use mysql_async::prelude::Queryable as _;

use crate::{
    Isolation, Options, PORT,
    client::Clients,
    connection::Access,
    errors::{of_login, words},
    options::Flush,
    product::{Flavour, serving},
    replicas::Copies,
    route::Route,
    settings::Settings,
};

/// What `--at` accepts.
pub(crate) const ATTACHING: Attaching = Attaching {
    schemes: &[("mysql", None), ("mariadb", None)],
    ports: Some([PORT, PORT]),
    // No option has this name, so a URL may name a database, but a run uses its own.
    path: Some("database"),
    tls: true,
    certificate: true,
    password: true,
    ..Attaching::PLAIN
};

/// What distinguishes the running servers of one target.
pub(crate) trait Kind: kit::Product {
    const FLAVOUR: Flavour;
}

/// Returns the service for running servers. Its promises follow from the settings that the servers tell.
pub(crate) fn service<K: Kind>(
    options: &Options,
    servers: Servers,
    certificate: Option<ClientCertificate>,
    route: Route,
) -> Result<Service, String> {
    if options.flush != Flush::default() {
        return Err("flush: cannot be set for a server that is already running".to_owned());
    }
    // Fall back on the environment variables that the servers' own clients read.
    let said = |name| std::env::var(name).ok().filter(|text| !text.is_empty());
    let Login {
        user,
        password,
        tls,
    } = servers.login;
    let login = Login {
        user: user.or_else(|| said("USER")),
        password: password.or_else(|| said("MYSQL_PWD").map(Password::new)),
        tls,
    };
    let access = Arc::new(Access::new(servers.at.clone(), login, certificate)?);
    let nodes: Vec<Node> = servers.at.iter().map(|at| at.node.clone()).collect();
    let (mut settings, unread) = Settings::read(&access, &nodes, options);
    if K::FLAVOUR == Flavour::Mysql {
        settings = settings.with_primary(matches!(route, Route::Member));
    }
    let lacking = [Isolation::Serializable, Isolation::ReadUncommitted];
    if settings.tidb.is_some() && lacking.contains(&options.isolation) {
        return Err(format!(
            "isolation: TiDB does not have the level {}; use --set target.isolation=repeatable-read",
            options.isolation.word()
        ));
    }
    let writer = match route {
        Route::Own => Route::Own,
        _ => Route::Primary(nodes.as_slice().into()),
    };
    let clients = Clients::new(Arc::clone(&access), options, &servers.space, route);
    let others = RunningServers::<K> {
        copies: Copies::new(K::FLAVOUR, &access, &nodes, &servers.space),
        access,
        writer,
        space: servers.space,
        kind: PhantomData,
    };
    Ok(serving(Attached::new(servers.at, others), &clients, &settings).unaware(unread))
}

/// The connection settings for servers that schism did not start.
struct RunningServers<K> {
    access: Arc<Access>,
    /// The way to a server that accepts writes.
    writer: Route,
    /// The database of the run.
    space: String,
    copies: Copies,
    kind: PhantomData<K>,
}

impl<K: Kind> ExternalServers for RunningServers<K> {
    const NAME: &'static str = K::NAME;

    async fn version(&self, node: &Node) -> Result<String, ConnectError> {
        let mut connection = self.access.connect(node).await?;
        let said = connection.query_first("SELECT version()").await;
        Ok(said.map_err(|e| of_login(&e))?.unwrap_or_default())
    }

    async fn remove(&self, node: &Node) -> Result<(), String> {
        let mut connection = self.writer.connect(&self.access, node).await?;
        let removal = format!("DROP DATABASE IF EXISTS {}", self.space);
        connection.query_drop(removal).await.map_err(|e| words(&e))
    }

    fn leftovers(&self) -> String {
        format!("the database {}", self.space)
    }

    fn replicas(&self) -> Option<&dyn Replicas> {
        self.copies.several()
    }
}
