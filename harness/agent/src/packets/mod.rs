//! Delays, drops, duplicates, corrupts, reorders or throttles packets in user space. This module is for kernels without netem,
//! which is Linux's own network emulator.
//!
//! A firewall rule on the *receiver* passes the packets of a peer to a kernel queue (NFQUEUE, with `--queue-bypass`). A process
//! called the *delayer* decides whether and when each packet is delivered. The delayer sees packets after IP fragments have been
//! reassembled.
//!
//! The delayer takes the packets that its node sends only if the receivers are schism's clients, whose machine is never changed.
//! While such packets wait, the kernel holds back further ones (TCP small queues), so a delay also reduces the throughput.
//!
//! ```text
//! schism node packets start PID_FILE SEED QUEUE RULE…   starts the delayer, and prints the number of its queue
//! schism node packets measure WHAT ADDRESS COUNT GAP_US SIZE WAIT_MS   measures the link to another node
//! ```
//!
//! QUEUE is the first number to try for the queue. Each RULE says what happens to the packets of some peers. WHAT is the quantity
//! to measure, such as `delay` or `loss`. `measure` sends COUNT echo requests of SIZE bytes to ADDRESS, GAP_US microseconds apart.
//! It waits up to WAIT_MS milliseconds for the answers. If ADDRESS has a port, the requests are TCP handshakes.
//!
//! If the delayer dies, its queue disappears, and packets pass normally again. The delayer has a pid file, so a shell script can
//! kill it. This module has no unsafe code: all system calls go through rustix.

mod copies;
mod daemon;
mod delayer;
mod fate;
mod packet;
mod queue;
mod treatment;
mod wire;

use std::{ffi::OsString, net::SocketAddr, path::Path, process::ExitCode, time::Duration};

use control::meter::{self, Requests};
use delayer::Delayer;

/// Runs `schism node packets …`.
#[expect(
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "this command reports its result on stdout and its errors on stderr"
)]
pub(crate) fn main(args: &[OsString]) -> ExitCode {
    let words: Vec<&str> = args.iter().filter_map(|a| a.to_str()).collect();
    let said = match words.as_slice() {
        ["start", rest @ ..] => start(rest).map(|line| println!("{line}")),
        ["run", rest @ ..] => run(rest),
        ["measure", rest @ ..] => measure(rest).map(|line| println!("{line}")),
        _ => Err("expected the command start or measure".to_owned()),
    };
    match said {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            eprintln!("packets: {why}");
            ExitCode::FAILURE
        }
    }
}

fn start(args: &[&str]) -> Result<String, String> {
    // The child gets all arguments of this program that come before `packets`, such as `node`.
    let ours = std::env::args_os()
        .skip(1)
        .map(|word| word.to_string_lossy().into_owned())
        .take_while(|word| word != "packets");
    let run = ["packets", "run"].into_iter().chain(args.iter().copied());
    let args: Vec<String> = ours.chain(run.map(str::to_owned)).collect();
    daemon::start(&args)
}

/// Runs the delayer in this process.
fn run(args: &[&str]) -> Result<(), String> {
    let [pid_file, seed, first, rules @ ..] = args else {
        return Err("expected the arguments PID_FILE SEED QUEUE RULE…".to_owned());
    };
    let seed = seed
        .parse()
        .map_err(|_| format!("{seed:?} is not a seed"))?;
    let first = first
        .parse()
        .map_err(|_| format!("{first:?} is not a queue number"))?;
    let rules = rules
        .iter()
        .map(|rule| rule.parse().map_err(|e| format!("{rule}: {e}")))
        .collect::<Result<Vec<_>, String>>()?;
    daemon::settle(Path::new(pid_file)).map_err(|e| format!("{pid_file}: {e}"))?;
    let delayer = Delayer::open(rules, seed, first).map_err(|e| {
        format!("cannot get a packet queue from this kernel (needs NFQUEUE and root): {e}")
    })?;
    daemon::ready(&delayer.queue_number().to_string()).map_err(|e| e.to_string())?;
    delayer.run().map_err(|e| e.to_string())
}

fn measure(args: &[&str]) -> Result<String, String> {
    let [what, address, count, gap, size, wait] = args else {
        return Err("expected the arguments WHAT ADDRESS COUNT GAP_US SIZE WAIT_MS".to_owned());
    };
    let what = what.parse()?;
    let to = (address.parse())
        .or_else(|_| address.parse().map(|ip| SocketAddr::new(ip, 0)))
        .map_err(|_| format!("{address:?} is not an IP address"))?;
    let number = |text: &str, most: u64| match text.parse::<u64>() {
        Ok(n) if n <= most => Ok(n),
        _ => Err(format!("{text:?} is not a number up to {most}")),
    };
    let requests = Requests {
        count: number(count, 10_000)? as u16,
        gap: Duration::from_micros(number(gap, 1_000_000)?),
        // The largest size that fits into one Ethernet frame.
        size: number(size, 1_472)? as usize,
        wait: Duration::from_millis(number(wait, 60_000)?),
    };
    meter::measure(what, to, requests)
}
