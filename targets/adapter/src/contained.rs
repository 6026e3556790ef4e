//! The roles of an adapter in containers. schism runs no script of the adapter there, so it asks for leaders and digests from outside.

use std::{collections::BTreeSet, sync::Arc};

use control::{Cluster, Digest, Error, Layout, Node, Primaries, Replicas};

use crate::{
    AdapterFile, Address,
    health::{self, DigestCommand},
    launch::Site,
    primary::{self, Asking},
};

/// What the roles of a file tell about nodes that schism did not start.
#[derive(Debug, Clone)]
pub struct Contained {
    file: Arc<AdapterFile>,
    all: Vec<Server>,
}

#[derive(Debug, Clone)]
struct Server {
    node: Node,
    port: u16,
    primary: Option<(Asking, Address)>,
    digest: Option<DigestCommand>,
}

impl Contained {
    /// Describes the nodes of a file's roles. `door` says where this machine reaches a port of the node with some name, or why it cannot.
    pub fn new(
        file: Arc<AdapterFile>,
        door: &dyn Fn(&str, u16) -> Result<Address, String>,
    ) -> Result<Self, String> {
        let mut all = Vec::new();
        for name in file.layout().nodes() {
            let (own, (port, asked)) = (file.for_node(&Node::new(&name, "")), file.ports_of(&name));
            let primary = match own.primary.map(|it| it.0) {
                Some(http @ Asking::Http { .. }) => Some((http, door(&name, asked)?)),
                _ => None,
            };
            let Address { host, port } = door(&name, port)?;
            all.push(Server {
                node: Node::new(name, host),
                port,
                primary,
                digest: own.health.digest.filter(|it| !it.needs_data()),
            });
        }
        Ok(Self { file, all })
    }

    /// Returns the groups. Only those have a leader whose nodes can be asked for it.
    pub fn layout(&self) -> Layout {
        let mut groups = self.file.layout().groups().to_vec();
        for group in &mut groups {
            group.has_leader = self
                .all
                .iter()
                .any(|it| group.has(&it.node.name) && it.primary.is_some());
        }
        groups.into_iter().collect()
    }

    /// Returns the keys for leaders and digests that do not apply here.
    pub fn unused(&self) -> BTreeSet<String> {
        let (layout, mut keys) = (self.file.layout(), BTreeSet::new());
        for server in &self.all {
            let own = self.file.for_node(&server.node);
            for (key, is_unused) in [
                ("primary", own.primary.is_some() && server.primary.is_none()),
                (
                    "digest",
                    own.health.digest.is_some() && server.digest.is_none(),
                ),
            ] {
                let group = layout.group_of(&server.node.name).filter(|_| is_unused);
                keys.extend(group.map(|it| format!("roles.{}.{key}", it.role)));
            }
        }
        keys
    }

    /// Returns the capability to find the leaders, if a role has it.
    pub fn leaders(&self) -> Option<&dyn Primaries> {
        self.all
            .iter()
            .any(|it| it.primary.is_some())
            .then_some(self as _)
    }

    /// Returns the capability to compare copies, if a role has it.
    pub fn replicas(&self) -> Option<&dyn Replicas> {
        self.all
            .iter()
            .any(|it| it.digest.is_some())
            .then_some(self as _)
    }
}

impl Primaries for Contained {
    fn primaries(&self, cluster: &Cluster) -> Result<Vec<Node>, Error> {
        let asked = self
            .all
            .iter()
            .filter_map(|it| Some((&it.node.name, it.primary.as_ref()?)));
        let claims = primary::over_http(
            &self.file,
            asked.clone().map(|(_, it)| (Some(&it.0), it.1.clone())),
        );
        let leading = asked.zip(claims).filter(|it| it.1);
        Ok(leading
            .map(|((name, _), _)| cluster.remote(name).node().clone())
            .collect())
    }
}

impl Replicas for Contained {
    fn digests(&self, _: &Cluster) -> Result<Vec<Digest>, Error> {
        let (layout, nodes) = (
            self.file.layout(),
            Vec::from_iter(self.all.iter().map(|it| it.node.clone())),
        );
        let ports = self
            .all
            .iter()
            .map(|it| (it.node.name.clone(), it.port))
            .collect();
        let ask = |it: &Server| {
            let site = Site {
                node: &it.node,
                nodes: &nodes,
                ports: (it.port, it.port.wrapping_add(1)),
                roles: Some((&layout, &ports)),
                home: "",
                data: "",
            };
            Some((
                it.node.clone(),
                it.digest.as_ref()?.run_here(&self.file, site),
            ))
        };
        let (asked, each): (Vec<_>, Vec<_>) = self.all.iter().filter_map(ask).unzip();
        health::digests((&asked, &layout), each, health::digest)
    }
}
