//! A TCP relay between a database node and an adapter (the user's client for that database). The relay drops data when a test
//! tells it to. So the test knows which calls the node received, and which answers the adapter did not get.

use std::{
    io,
    net::{Ipv4Addr, SocketAddr},
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::Duration,
};

use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
    sync::watch,
    task::JoinHandle,
};

use crate::Address;

/// The first bytes that a client of TLS sends, and the type of a record with encrypted data (RFC 8446, 5.1).
const HANDSHAKE: [u8; 2] = [22, 3];
const APPLICATION_DATA: u8 = 23;

/// The way in which a connection ends for the adapter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum End {
    /// The connection is reset.
    Reset,
    /// The connection is closed, as if the node had done it.
    Close,
    /// The connection stays open, but no more data arrives.
    Silence,
}

/// What a relay does with data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Mode {
    /// All data arrives.
    Pass,
    /// Connections are ended, and no new ones are accepted.
    Down,
    /// All requests arrive. On each connection, the next `after` pieces of the node's answers arrive too, and later pieces are
    /// lost. A piece is the data that the relay gets from one read of its socket.
    LoseAnswers { after: u32, end: End },
    /// All requests are lost.
    LoseRequests { end: End },
}

/// A relay to one node. It ends when this value is dropped.
#[derive(Debug)]
pub(super) struct Proxy {
    pub(super) address: Address,
    mode: watch::Sender<Mode>,
    lost: Arc<AtomicU64>,
    is_used: Arc<AtomicBool>,
    task: JoinHandle<()>,
}

impl Proxy {
    /// Starts a relay to the node at this address.
    pub(super) async fn to(upstream: &Address) -> io::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let at = listener.local_addr()?;
        let (mode, told) = watch::channel(Mode::Pass);
        let lost = Arc::new(AtomicU64::new(0));
        let is_used = Arc::default();
        let task = tokio::spawn(serve(
            listener,
            at,
            upstream.clone(),
            told,
            (Arc::clone(&lost), Arc::clone(&is_used)),
        ));
        Ok(Self {
            address: Address {
                host: at.ip().to_string(),
                port: at.port(),
            },
            mode,
            lost,
            is_used,
            task,
        })
    }

    /// Changes the mode of all connections, with immediate effect.
    pub(super) fn set(&self, mode: Mode) {
        // Unlike `send`, `send_replace` stores the mode even if the channel has no receiver.
        let _ = self.mode.send_replace(mode);
    }

    /// Returns a function that changes the mode.
    pub(super) fn switch(&self) -> impl Fn(Mode) + use<> {
        let mode = self.mode.clone();
        move |new| _ = mode.send_replace(new)
    }

    /// Returns whether the adapter has ever connected to the relay.
    pub(super) fn is_used(&self) -> bool {
        self.is_used.load(Ordering::SeqCst)
    }

    /// Returns the number of pieces that were lost so far.
    pub(super) fn lost(&self) -> u64 {
        self.lost.load(Ordering::SeqCst)
    }

    /// Waits until the relay has lost more than `more_than` pieces since its start.
    pub(super) fn loses(&self, more_than: u64) -> impl Future<Output = ()> + use<> {
        let lost = Arc::clone(&self.lost);
        async move {
            while lost.load(Ordering::SeqCst) <= more_than {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        }
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        self.task.abort();
    }
}

async fn serve(
    listener: TcpListener,
    at: SocketAddr,
    upstream: Address,
    mut mode: watch::Receiver<Mode>,
    (lost, is_used): (Arc<AtomicU64>, Arc<AtomicBool>),
) {
    let mut listener = Some(listener);
    // The task of each connection is in this set. When the relay ends, the set is dropped, which ends all connections.
    let mut connections = tokio::task::JoinSet::new();
    loop {
        let down = *mode.borrow_and_update() == Mode::Down;
        match &listener {
            Some(_) if down => listener = None,
            None if !down => match TcpListener::bind(at).await {
                Ok(again) => listener = Some(again),
                Err(_) => {
                    tokio::time::sleep(Duration::from_millis(20)).await;
                    continue;
                }
            },
            _ => {}
        }
        let accepted = async {
            match &listener {
                Some(listener) => listener.accept().await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            changed = mode.changed() => if changed.is_err() { return },
            accepted = accepted => if let Ok((client, _)) = accepted {
                is_used.store(true, Ordering::SeqCst);
                let (upstream, mode, lost) = (upstream.clone(), mode.clone(), Arc::clone(&lost));
                connections.spawn(relay(client, upstream, mode, lost));
            },
        }
        while connections.try_join_next().is_some() {}
    }
}

async fn relay(
    mut client: TcpStream,
    upstream: Address,
    mut mode: watch::Receiver<Mode>,
    lost: Arc<AtomicU64>,
) {
    let Ok(mut node) = TcpStream::connect((upstream.host.as_str(), upstream.port)).await else {
        return reset(&client);
    };
    let _ = (client.set_nodelay(true), node.set_nodelay(true));
    let (mut asked, mut said) = ([0; 16 << 10], [0; 16 << 10]);
    let mut pieces = 0;
    // Whether this connection has lost data. If so, it is unusable, and is reset at the next change of mode.
    let mut spoiled = false;
    let mut is_heard = true;
    // Whether a handshake of TLS is under way. It always passes, or a client that connects for each call would never lose an answer.
    let mut is_greeting = None;
    let mut last = *mode.borrow_and_update();
    loop {
        let read = tokio::select! {
            changed = mode.changed() => match changed {
                Ok(()) => None,
                Err(_) => return reset(&client),
            },
            read = client.read(&mut asked) => Some((true, read)),
            read = node.read(&mut said), if is_heard => Some((false, read)),
        };
        // Fetch the mode again: `select!` may have returned data before it noticed a change of mode, and the new mode must apply to
        // that data.
        let now = *mode.borrow_and_update();
        if now != last {
            (last, pieces) = (now, 0);
            if spoiled || now == Mode::Down {
                return reset(&client);
            }
        }
        let Some((is_request, read)) = read else {
            continue;
        };
        let Ok(n @ 1..) = read else {
            // A silent connection also loses its end, which a server of HTTP/1.0 sends after each answer.
            if spoiled && !is_request {
                is_heard = false;
                continue;
            }
            return;
        };
        if is_request && is_greeting != Some(false) {
            let has_begun = is_greeting.unwrap_or(asked[..n].starts_with(&HANDSHAKE));
            is_greeting = Some(has_begun && !has_data(&asked[..n]));
        }
        let end = match now {
            _ if is_greeting == Some(true) => None,
            Mode::LoseRequests { end } if is_request => Some(end),
            Mode::LoseAnswers { after, end } if !is_request && pieces >= after => Some(end),
            _ => None,
        };
        if let Some(end) = end {
            lost.fetch_add(1, Ordering::SeqCst);
            spoiled = true;
            if ended(&client, end) {
                return;
            }
            continue;
        }
        let passed = match is_request {
            true => node.write_all(&asked[..n]).await,
            false => {
                pieces += u32::from(is_greeting != Some(true));
                client.write_all(&said[..n]).await
            }
        };
        if passed.is_err() {
            return;
        }
    }
}

/// Returns whether these records of TLS have encrypted data. The header of a record has its type, a version and its length.
fn has_data(mut records: &[u8]) -> bool {
    while let [kind, _, _, high, low, rest @ ..] = records {
        if *kind == APPLICATION_DATA {
            return true;
        }
        let length = usize::from(u16::from_be_bytes([*high, *low]));
        records = rest.get(length..).unwrap_or_default();
    }
    false
}

/// Prepares to end a connection to a client as `end` specifies. Returns whether the caller must drop the connection. With
/// [`End::Silence`], the connection stays open.
fn ended(client: &TcpStream, end: End) -> bool {
    match end {
        End::Reset => reset(client),
        End::Close => {}
        End::Silence => return false,
    }
    true
}

/// Makes this connection end with a TCP reset when it is dropped.
fn reset(client: &TcpStream) {
    // If this fails, the connection ends normally, which is also good enough.
    let _ = rustix::net::sockopt::set_socket_linger(client, Some(Duration::ZERO));
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Starts a server that sends each byte back, and closes the connection after a zero.
    async fn echo() -> Address {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let port = listener.local_addr().unwrap().port();
        tokio::spawn(async move {
            while let Ok((mut stream, _)) = listener.accept().await {
                tokio::spawn(async move {
                    let mut byte = [0];
                    while stream.read_exact(&mut byte).await.is_ok() {
                        stream.write_all(&byte).await.unwrap();
                        if byte == [0] {
                            break;
                        }
                    }
                });
            }
        });
        Address {
            host: "127.0.0.1".to_owned(),
            port,
        }
    }

    async fn ask(stream: &mut TcpStream, byte: u8) -> io::Result<u8> {
        stream.write_all(&[byte]).await?;
        let mut answer = [0];
        let read = tokio::time::timeout(Duration::from_millis(300), stream.read_exact(&mut answer));
        read.await.map_err(|_| io::ErrorKind::TimedOut)??;
        Ok(answer[0])
    }

    fn kind(result: io::Result<u8>) -> io::ErrorKind {
        result.unwrap_err().kind()
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn it_loses_what_it_is_told_to_lose_and_nothing_else() {
        let node = echo().await;
        let proxy = Proxy::to(&node).await.unwrap();
        let port = proxy.address.port;
        let connect = || TcpStream::connect((Ipv4Addr::LOCALHOST, port));
        let mut stream = connect().await.unwrap();
        assert_eq!(ask(&mut stream, 1).await.unwrap(), 1);
        for (end, seen) in [
            (End::Reset, io::ErrorKind::ConnectionReset),
            (End::Close, io::ErrorKind::UnexpectedEof),
            (End::Silence, io::ErrorKind::TimedOut),
        ] {
            let mut stream = connect().await.unwrap();
            assert_eq!(ask(&mut stream, 2).await.unwrap(), 2);
            let before = proxy.lost();
            proxy.set(Mode::LoseAnswers { after: 1, end });
            assert_eq!(
                ask(&mut stream, 3).await.unwrap(),
                3,
                "one piece still arrives"
            );
            assert_eq!(kind(ask(&mut stream, 4).await), seen);
            assert_eq!(proxy.lost(), before + 1);
            proxy.set(Mode::LoseRequests { end });
            let mut stream = connect().await.unwrap();
            assert_eq!(kind(ask(&mut stream, 5).await), seen);
            proxy.set(Mode::Pass);
            let mut stream = connect().await.unwrap();
            assert_eq!(ask(&mut stream, 6).await.unwrap(), 6);
            proxy.set(Mode::LoseAnswers { after: 0, end });
            assert_eq!(kind(ask(&mut stream, 0).await), seen);
            proxy.set(Mode::Pass);
        }
        proxy.set(Mode::Down);
        assert_eq!(
            kind(ask(&mut stream, 7).await),
            io::ErrorKind::ConnectionReset
        );
        let refused = async {
            while connect().await.is_ok() {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(5), refused)
            .await
            .unwrap();
        proxy.set(Mode::Pass);
        let again = async {
            loop {
                if let Ok(mut stream) = connect().await {
                    return ask(&mut stream, 8).await;
                }
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        let again = tokio::time::timeout(Duration::from_secs(5), again)
            .await
            .unwrap();
        assert_eq!(again.unwrap(), 8);
    }
}
