//! `schism node resident ADDRESS`: a process that stays on a node of a lab, and runs its commands without a login. What the scripts of
//! a [`Daemon`] do, it does itself. It also starts the server on one crash state after another.

pub(crate) mod daemon;
pub(crate) mod line;
mod remote;
pub(crate) mod wire;

use std::{
    ffi::OsString,
    io,
    net::{Ipv4Addr, SocketAddrV4, TcpStream},
    process::ExitCode,
    sync::Arc,
};

use control::{Command, Daemon, Local, Node, Remote as _, silence::RESIDENT_PORT};
use parking_lot::Mutex;
use rustix::net::{AddressFamily, SocketFlags, SocketType, bind, connect, socket_with, sockopt};

pub use self::remote::Resident;
use self::{
    line::lock,
    wire::{Bytes, Ran, Request},
};
use crate::{
    answer::{Failure, answer},
    fuse::crashes::Keeper,
};

/// Runs a command as a login would, whatever the mask of this process is. A missing program then has the shell's exit status.
const LOGIN: &str = r#"umask 022; exec "$@""#;

/// Runs `schism node resident`.
pub(crate) fn main(args: &[OsString]) -> ExitCode {
    // It obeys whoever listens at the address, so it runs only in a lab.
    let address = match args {
        [address] => address.to_string_lossy().parse().ok(),
        _ => None,
    };
    let served = crate::power::check().and_then(|()| match address {
        Some(address) => serve(address).map_err(|e| Failure(e.to_string())),
        None => Err(Failure("usage: schism node resident ADDRESS".into())),
    });
    answer(served.map(|()| "done".into()))
}

fn serve(address: SocketAddrV4) -> io::Result<()> {
    let (family, flags) = (AddressFamily::INET, SocketFlags::CLOEXEC);
    let socket = socket_with(family, SocketType::STREAM, flags, None)?;
    sockopt::set_socket_reuseaddr(&socket, true)?;
    bind(
        &socket,
        &SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, RESIDENT_PORT),
    )?;
    connect(&socket, &address)?;
    let mut stream = TcpStream::from(socket);
    stream.set_nodelay(true)?;
    let shared = Arc::new((Mutex::new(stream.try_clone()?), Mutex::<Keeper>::default()));
    while let Ok((number, request)) = wire::receive(&mut stream) {
        let shared = Arc::clone(&shared);
        std::thread::Builder::new().spawn(move || {
            let answer = carry_out(&request, &shared.1);
            wire::send(&mut lock(&shared.0), number, &answer)
        })?;
    }
    lock(&shared.1).leave()
}

fn carry_out(request: &[u8], keeper: &Mutex<Keeper>) -> Vec<u8> {
    match postcard::from_bytes(request) {
        Ok(Request::Run {
            argv,
            stdin,
            deadline,
            is_hasty,
        }) => {
            let command = Command {
                stdin,
                deadline,
                ..Command::new(argv)
            };
            wire::answer(run(command, is_hasty))
        }
        Ok(Request::Crashes(order)) => lock(keeper).carry_out(order),
        Err(e) => wire::answer(Err::<(), _>(io::Error::other(e))),
    }
}

fn run(command: Command, is_hasty: bool) -> io::Result<Ran> {
    let output = match Daemon::asked(&command) {
        Some((deed, daemon)) => daemon::carry_out(&daemon, deed, is_hasty),
        None => {
            let argv = Command::script(LOGIN, command.argv).argv;
            match Local::new(Node::new("the agent", "")).exec(&Command { argv, ..command }) {
                Ok(output) => output,
                Err(control::Error::Deadline { .. }) => return Ok(None),
                Err(error) => return Err(io::Error::other(error)),
            }
        }
    };
    let [stdout, stderr] = [output.stdout, output.stderr].map(|it| Bytes(it.into()));
    Ok(Some((output.status, stdout, stderr)))
}
