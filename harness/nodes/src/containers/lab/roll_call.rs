//! Asks the containers which of them are members, if the file leaves that in doubt. They are started once for this, and then cleared.

use std::time::{Duration, Instant};

use adapter::Address;
use control::{Cluster, Error, RemoteExt as _};
use exit::Failure;
use process::signals::Signals;

use super::{
    Part, Project, Role,
    runtime::{Composed, Placed},
};
use crate::{
    cluster::runtime::Runtime as _,
    containers::{
        members,
        members::{Sockets, has_word},
        programs::Runs,
    },
};

/// The time for a supposed member to answer, and for another server to join the members after that.
const ANSWERING: Duration = Duration::from_secs(30);
const JOINING: Duration = Duration::from_secs(2);

/// Calls a server with the client of the system, for this long unless it refuses for good. The error says why it is no server of data.
pub(crate) type Ask<'a> = &'a (dyn Fn(Address, Duration) -> Result<(), String> + Sync);

fn sockets(project: &Composed, it: &Placed) -> Result<Sockets, Error> {
    Ok(Sockets::read(
        &project.remote(it).run(&Sockets::list())?.text(),
    ))
}

impl Project {
    /// Returns the containers of which the file does not tell whether they are members.
    pub fn doubtful(&self) -> Vec<String> {
        let members = || self.parts.iter().filter(|it| it.role == Role::Member);
        let is_server = |it: &Part| it.runs(self.sought.port) == Runs::Server;
        let is_doubtful = |part: &&Part| match part.role {
            Role::Member => {
                !is_server(part)
                    && self.parts.iter().any(|it| {
                        let is_alike = members::namesakes(
                            &it.service.found(false),
                            &part.service.found(false),
                        );
                        is_server(it)
                            || it.role == Role::Member
                                && (!is_alike
                                    || has_word(&part.settings, "sentinel")
                                        && !std::ptr::eq(it, *part))
                    })
            }
            // What a member uses is another system, even if it speaks the same protocol.
            _ => {
                part.may_serve(&self.sought)
                    && !members().any(|it| it.needs.contains(&part.service.name))
            }
        };
        let all = self.parts.iter().filter(|_| self.sought.members.is_empty());
        all.filter(is_doubtful)
            .map(|it| it.service.label())
            .collect()
    }

    /// Returns the members as `NAME:PORT`, and why each supposed member that is not among them was dropped. There are none if nobody answers.
    pub fn call_roll(
        self,
        lab: &Cluster,
        ask: Ask<'_>,
    ) -> Result<(Vec<String>, Vec<String>), Failure> {
        let doubtful = self.doubtful();
        let is_asked = Vec::from_iter(
            self.parts
                .iter()
                .map(|it| it.role == Role::Member || it.may_serve(&self.sought)),
        );
        let mut project = self.on(lab)?;
        project.is_roll_call = true;
        project.wire()?;
        let asked = Vec::from_iter(
            project
                .all
                .iter()
                .zip(is_asked)
                .filter_map(|it| it.1.then_some(it.0)),
        );
        let found = project
            .start(lab)
            .and_then(|()| members(&project, &asked, &doubtful, ask));
        let left = project.leave(lab);
        Ok(found.and_then(|it| left.map(|()| it))?)
    }
}

/// Returns the port at which a container serves data, or why there is none.
fn port(project: &Composed, it: &Placed, patience: Duration, ask: Ask<'_>) -> Result<u16, String> {
    let until = Instant::now() + patience;
    loop {
        let mut ports = Vec::from_iter(sockets(project, it).map_err(|e| e.to_string())?.listening);
        ports.sort_by_key(|port| *port != it.part.port);
        let host = it
            .part
            .addresses
            .first()
            .map_or(it.node.address.clone(), ToString::to_string);
        let (mut first, is_as_supposed) = (None, ports.contains(&it.part.port));
        for port in ports {
            match ask(
                Address {
                    host: host.clone(),
                    port,
                },
                patience * u32::from(port == it.part.port),
            ) {
                Ok(()) => return Ok(port),
                Err(why) => _ = first.get_or_insert(why),
            }
        }
        if is_as_supposed
            || Instant::now() >= until
            || Signals::watch().is_ok_and(|it| it.exit().is_some())
        {
            return Err(first.unwrap_or_else(|| "it listens at no port".to_owned()));
        }
        std::thread::sleep(JOINING / 4);
    }
}

fn members(
    project: &Composed,
    asked: &[&Placed],
    doubtful: &[String],
    ask: Ask<'_>,
) -> Result<(Vec<String>, Vec<String>), Error> {
    let ports = |are_members: bool, patience| {
        std::thread::scope(|scope| {
            let some = asked
                .iter()
                .filter(|it| (it.part.role == Role::Member) == are_members);
            let threads = Vec::from_iter(
                some.map(|it| scope.spawn(move || (*it, port(project, it, patience, ask)))),
            );
            Vec::from_iter(threads.into_iter().map(|it| {
                it.join()
                    .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
            }))
        })
    };
    let mut answers = ports(true, ANSWERING);
    std::thread::sleep(JOINING);
    answers.extend(ports(false, Duration::ZERO));
    if answers.iter().all(|it| it.1.is_err()) {
        return Ok(Default::default());
    }
    let (mut members, mut others, mut helpers, mut dropped) =
        (Vec::new(), Vec::new(), Vec::new(), Vec::new());
    for (it, answer) in answers {
        let (name, sockets) = (it.part.service.label(), sockets(project, it)?);
        match (it.part.role, answer) {
            (Role::Member, Err(why)) if doubtful.contains(&name) => {
                dropped.push(format!(
                    "{name} is no member, because it does not answer as a server of data: {why}"
                ));
                helpers.push(sockets);
            }
            // A known server that does not answer is broken, which the run must show.
            (Role::Member, port) => {
                members.push((format!("{name}:{}", port.unwrap_or(it.part.port)), sockets))
            }
            (_, Ok(port)) => others.push((format!("{name}:{port}"), sockets)),
            (_, Err(_)) => {}
        }
    }
    // A server that has nothing to do with the members has other data.
    while let Some(at) = others.iter().position(|other| match members.is_empty() {
        true => helpers.iter().any(|it| it.follows(&other.1)),
        false => members.iter().any(|it| other.1.follows(&it.1)),
    }) {
        members.push(others.remove(at));
    }
    dropped.retain(|_| !members.is_empty());
    Ok((members.into_iter().map(|it| it.0).collect(), dropped))
}
