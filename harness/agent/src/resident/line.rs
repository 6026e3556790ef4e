//! The connection to a resident. Requests have numbers, so that a slow one delays no other.

use std::{
    collections::BTreeMap,
    io,
    net::{Shutdown, TcpStream},
    sync::{Arc, mpsc},
    thread::JoinHandle,
    time::Duration,
};

use parking_lot::{Mutex, MutexGuard};
use serde::de::DeserializeOwned;

use super::wire::{Request, receive, send};

/// The longest wait until a resident takes a request.
const WRITING: Duration = Duration::from_secs(120);

/// Who waits for the answer to each request. It is `None` once the connection has ended.
type Waiting = Mutex<Option<BTreeMap<u64, mpsc::Sender<Vec<u8>>>>>;

/// When it is dropped, the resident ends.
#[derive(Debug)]
pub(crate) struct Line {
    /// The connection, and the number of its last request.
    out: Mutex<(TcpStream, u64)>,
    waiting: Arc<Waiting>,
    reader: Mutex<Option<JoinHandle<()>>>,
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock()
}

impl Line {
    pub(crate) fn new(mut stream: TcpStream) -> io::Result<Arc<Self>> {
        stream.set_nodelay(true)?;
        stream.set_read_timeout(None)?;
        stream.set_write_timeout(Some(WRITING))?;
        let waiting = Arc::new(Waiting::new(Some(BTreeMap::new())));
        let (out, shared) = (Mutex::new((stream.try_clone()?, 0)), Arc::clone(&waiting));
        let reader = std::thread::Builder::new().spawn(move || {
            while let Ok((number, answer)) = receive(&mut stream) {
                let asker = lock(&shared).as_mut().and_then(|all| all.remove(&number));
                let _ = asker.map(|it| it.send(answer));
            }
            *lock(&shared) = None;
        })?;
        Ok(Arc::new(Self {
            out,
            waiting,
            reader: Mutex::new(Some(reader)),
        }))
    }

    pub(super) fn has_ended(&self) -> bool {
        lock(&self.waiting).is_none()
    }

    /// Returns the answer to a request. The kind of an error is `Other` if the resident has said it, `TimedOut` if it is late, and
    /// `Interrupted` after a signal. Any other kind means that the resident has ended.
    pub(crate) fn ask<T: DeserializeOwned>(
        &self,
        request: &Request,
        within: Duration,
    ) -> io::Result<T> {
        let ended = || io::Error::new(io::ErrorKind::BrokenPipe, "the agent has ended");
        let bytes = postcard::to_vec(request).map_err(io::Error::other)?;
        let (tell, told) = mpsc::channel();
        {
            let (stream, number) = &mut *lock(&self.out);
            *number += 1;
            lock(&self.waiting)
                .as_mut()
                .ok_or_else(ended)?
                .insert(*number, tell);
            send(stream, *number, &bytes).map_err(|_| {
                // A part of the frame may have been sent.
                let _ = stream.shutdown(Shutdown::Both);
                ended()
            })?;
        }
        let began = std::time::Instant::now();
        let answer = loop {
            let left = within.saturating_sub(began.elapsed());
            match told.recv_timeout(left.min(Duration::from_millis(200))) {
                Err(mpsc::RecvTimeoutError::Timeout) if !left.is_zero() => {}
                answer => break answer,
            }
            if control::interrupt::ends(began) {
                return Err(io::ErrorKind::Interrupted.into());
            }
        };
        let answer = answer.map_err(|e| match e {
            mpsc::RecvTimeoutError::Timeout => io::ErrorKind::TimedOut.into(),
            mpsc::RecvTimeoutError::Disconnected => ended(),
        })?;
        let answer = postcard::from_bytes::<Result<T, String>>(&answer);
        answer.map_err(io::Error::other)?.map_err(io::Error::other)
    }
}

/// No thread may outlive its run, because only a process with one thread can enter the next lab.
impl Drop for Line {
    fn drop(&mut self) {
        let _ = lock(&self.out).0.shutdown(Shutdown::Both);
        let _ = lock(&self.reader).take().map(JoinHandle::join);
    }
}
