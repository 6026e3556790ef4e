//! Checks whether one node reaches another, by trying a TCP connection with a short timeout. The check is a shell script
//! that uses bash, nc, python3 or perl, whichever the node has. If the node has none of them, the script uses ping. A refused
//! connection counts as success, because the refusal proves that the link works.

use std::{
    net::{IpAddr, SocketAddr},
    time::Duration,
};

use control::{Command, Error, Protocol, Remote};

/// The port of the discard protocol (RFC 863). No program should listen there.
pub const DISCARD: u16 = 9;

/// A script that tries to connect to every address at every port, all at the same time. `$1` has the ports, separated by commas,
/// and the remaining arguments are the addresses. The script succeeds if at least one attempt gets an answer within `$wait` seconds.
const SCRIPT: &str = r#"
export LC_ALL=C
ports=$1; shift
try() {
    if command -v bash >/dev/null 2>&1 && command -v timeout >/dev/null 2>&1; then
        said=$(timeout "$wait" bash -c ': <>"/dev/tcp/$0/$1"' "$1" "$port" 2>&1) && return 0
        case $said in *refused*) return 0 ;; *"No such file"*) ;; *) return 1 ;; esac
    fi
    if command -v nc >/dev/null 2>&1; then
        # Most versions of nc report a refusal only with -v, and the one in Alpine needs -v twice. Minimal versions lack -v and -z.
        said=$(nc -n -v -v -z -w "$wait" "$1" "$port" </dev/null 2>&1) && return 0
        case $said in *option*) said=$(nc -w "$wait" "$1" "$port" </dev/null 2>&1 >/dev/null) && return 0 ;; esac
        case $said in *refused*) return 0 ;; *) return 1 ;; esac
    fi
    if command -v python3 >/dev/null 2>&1; then
        python3 -c '
import socket, sys
try: socket.create_connection((sys.argv[1], int(sys.argv[2])), int(sys.argv[3]))
except ConnectionRefusedError: pass
except OSError: sys.exit(1)' "$1" "$port" "$wait"
        return
    fi
    if command -v perl >/dev/null 2>&1; then
        perl -MIO::Socket::IP -e '
exit 0 if IO::Socket::IP->new(PeerHost => $ARGV[0], PeerPort => $ARGV[1], Timeout => $ARGV[2]);
exit($!{ECONNREFUSED} ? 0 : 1)' "$1" "$port" "$wait"
        return
    fi
    ping -c 1 -W "$wait" "$1" >/dev/null 2>&1
}
pids=
# The shell itself splits the ports at the commas, because the node may lack `tr`.
IFS=,
for port in $ports; do
    unset IFS
    for address; do { try "$address" && echo "$address answers at port $port"; } & pids="$pids $!"; done
done
reached=1
for pid in $pids; do wait "$pid" && reached=0; done
exit $reached"#;

/// Returns how long a probe waits for an answer on nodes with this slack. Verifying a cut takes that long, so it gets only a part.
pub(super) fn wait(slack: Duration) -> Duration {
    Duration::from_secs(1 + slack.as_secs().min(30) / 10)
}

/// Returns a probe that tries these ports at these addresses.
pub(super) fn tcp(to: &[IpAddr], ports: &[u16], wait: Duration) -> Command {
    let script = format!("wait={}{SCRIPT}", wait.as_secs());
    let ports: Vec<String> = ports.iter().map(ToString::to_string).collect();
    let to = to.iter().map(ToString::to_string);
    Command::script(&script, std::iter::once(ports.join(",")).chain(to))
        .idempotent()
        .deadline(Duration::from_secs(5))
}

/// Reads who has answered a probe.
pub(super) fn answers(said: &str) -> Vec<SocketAddr> {
    let read = |line: &str| {
        let (address, port) = line.split_once(" answers at port ")?;
        Some(SocketAddr::new(address.parse().ok()?, port.parse().ok()?))
    };
    said.lines().filter_map(read).collect()
}

/// Returns those of these addresses that answer a host at any of these ports.
pub fn reached(from: &dyn Remote, to: &[IpAddr], ports: &[u16]) -> Result<Vec<IpAddr>, Error> {
    let said = from.exec(&tcp(to, ports, wait(from.slack())))?.text();
    Ok(answers(&said).iter().map(SocketAddr::ip).collect())
}

/// A script that sends packets to each address. Its arguments are `PROTOCOL PORT ADDRESS…`. Only the receiver can tell whether
/// the packets arrive.
const SEND: &str = r#"
by=$1 port=$2; shift 2
datagrams() {
    if command -v bash >/dev/null 2>&1; then bash -c 'echo >"/dev/udp/$0/$1"' "$1" "$port"
    elif command -v python3 >/dev/null 2>&1; then
        python3 -c '
import socket, sys
socket.socket(socket.AF_INET6 if ":" in sys.argv[1] else socket.AF_INET, socket.SOCK_DGRAM).sendto(b"\n", (sys.argv[1], int(sys.argv[2])))' "$1" "$port"
    elif command -v perl >/dev/null 2>&1; then
        perl -MIO::Socket::IP -e 'IO::Socket::IP->new(PeerHost => $ARGV[0], PeerPort => $ARGV[1], Proto => "udp")->send("\n")' "$1" "$port"
    else echo x | nc -u -w 1 "$1" "$port"; fi
}
for address; do
    case $by in udp) datagrams "$address" ;; *) ping -c 2 -i 0.2 -W 1 "$address" ;; esac &
done >/dev/null 2>&1
wait
exit 0"#;

/// Returns a command that sends UDP or ICMP packets to these addresses.
pub(super) fn send(to: &[IpAddr], by: Protocol, port: u16) -> Command {
    let words = [by.word().to_owned(), port.to_string()];
    let to = to.iter().map(ToString::to_string);
    Command::script(SEND, words.into_iter().chain(to))
        .root()
        .idempotent()
        .deadline(Duration::from_secs(5))
}
