//! `schism node resident ADDRESS`: a process that stays on a node of a lab, and runs its commands without a login. What the scripts of
//! a [`Daemon`](control::Daemon) do, it does itself, without a shell.

pub(crate) mod daemon;
mod remote;

use std::{
    ffi::OsString,
    io,
    net::TcpStream,
    process::ExitCode,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use control::{Command, Local, Node, Remote as _};
use serde::{Deserialize, Serialize};

pub use self::remote::Resident;
use crate::{
    answer::{Failure, answer},
    fuse::crashes::{receive, send},
};

#[derive(Serialize, Deserialize)]
enum Request {
    /// The words, the input and the deadline of a command.
    Run(Vec<String>, Option<String>, Duration),
    Daemon(daemon::Deed, daemon::Place),
}

/// The exit status and the two outputs of a command, or else why there are none. No reason means that the deadline has passed.
type Answer = Result<(i32, Vec<u8>, Vec<u8>), Option<String>>;

/// Runs `schism node resident`.
pub(crate) fn main(args: &[OsString]) -> ExitCode {
    // It obeys whoever listens at the address, so it runs only in a lab.
    let served = crate::power::check().and_then(|()| match args {
        [address] => serve(&address.to_string_lossy()).map_err(|e| Failure(e.to_string())),
        _ => Err(Failure("usage: schism node resident ADDRESS".into())),
    });
    answer(served.map(|()| "done".into()))
}

fn serve(address: &str) -> io::Result<()> {
    let mut stream = TcpStream::connect(address)?;
    stream.set_nodelay(true)?;
    let out = Arc::new(Mutex::new(stream.try_clone()?));
    while let Ok((number, request)) = receive::<(u64, Request)>(&mut stream) {
        let out = Arc::clone(&out);
        std::thread::Builder::new().spawn(move || {
            let answer = (number, carry_out(request));
            send(
                &mut out.lock().unwrap_or_else(PoisonError::into_inner),
                &answer,
            )
        })?;
    }
    Ok(())
}

fn carry_out(request: Request) -> Answer {
    match request {
        Request::Run(argv, stdin, deadline) => {
            let command = Command {
                stdin,
                deadline,
                ..Command::new(argv)
            };
            match Local::new(Node::new("here", "")).exec(&command) {
                Ok(output) => Ok((output.status, output.stdout, output.stderr)),
                Err(control::Error::Deadline { .. }) => Err(None),
                Err(error) => Err(Some(error.to_string())),
            }
        }
        Request::Daemon(deed, place) => Ok(match place.carry_out(deed) {
            Ok(said) => (0, said.into(), Vec::new()),
            Err(error) => (1, Vec::new(), error.to_string().into()),
        }),
    }
}
