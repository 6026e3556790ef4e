//! The section `primary` of an adapter's file, which says how to ask a node whether it leads.

use std::time::Duration;

use documented::{Documented, DocumentedFields};
use kit::{
    Dialer,
    http::{Channel, Method},
};
use serde::Deserialize;

use crate::{AdapterFile, Address, jinja::Script, rules::Condition};

/// The time limit for a node to answer the HTTP request.
const CLAIM: Duration = Duration::from_secs(1);

/// The way to ask a node whether it is the leader.
#[derive(Debug, Clone, Deserialize)]
#[serde(try_from = "PrimarySection")]
pub(crate) struct Primary(pub(crate) Asking);

#[derive(Debug, Clone)]
pub(crate) enum Asking {
    /// An HTTP request from this machine.
    Http {
        path: String,
        /// The port of the request, if it is not the port for clients.
        port: Option<u16>,
        when: Condition,
    },
    /// A script on the node, which succeeds if the node leads.
    Command(Script),
}

/// It has either `get` and `when`, or `command`.
#[derive(Deserialize, Documented, DocumentedFields)]
#[serde(deny_unknown_fields)]
pub(crate) struct PrimarySection {
    /// The path of an HTTP request.
    get: Option<String>,
    /// What the leader answers: `$.role == 'leader'`.
    when: Option<Condition>,
    /// The port of the request. Default: the port for clients.
    port: Option<u16>,
    /// A script that succeeds within two seconds if its node leads.
    command: Option<Script>,
}

impl TryFrom<PrimarySection> for Primary {
    type Error = String;
    fn try_from(said: PrimarySection) -> Result<Self, String> {
        match (said.get, said.when, said.port, said.command) {
            (Some(path), ..) if !path.starts_with('/') => Err(format!(
                "{path:?} is not a path: it must begin with a slash"
            )),
            (Some(path), Some(when), port, None) => Ok(Self(Asking::Http { path, port, when })),
            (None, None, None, Some(script)) => Ok(Self(Asking::Command(script))),
            _ => Err("`primary` needs either `get` and `when`, or `command`".to_owned()),
        }
    }
}

/// Asks at each address whether its node leads. Those that are not asked by HTTP do not.
pub(crate) fn over_http<'a>(
    file: &AdapterFile,
    all: impl Iterator<Item = (Option<&'a Asking>, Address)>,
) -> Vec<bool> {
    let leads = async |(asking, at): (Option<&Asking>, Address)| {
        let Asking::Http { path, when, port } = asking? else {
            return None;
        };
        // The settings of a built-in client say nothing about another port, which has another protocol.
        let dialer = match port.is_some() && file.client().is_some() {
            true => Dialer::default(),
            false => file.transport.dialer.clone(),
        };
        let channel = Channel::new(dialer, &at.host, at.port).ok()?;
        let asked = channel.ask(channel.request(Method::GET, path));
        let answer = tokio::time::timeout(CLAIM, asked).await.ok()?.ok()?;
        Some(when.holds_in(&answer.text))
    };
    let claims = kit::block_on(futures::future::join_all(all.map(leads)));
    claims.into_iter().map(|it| it == Some(true)).collect()
}
