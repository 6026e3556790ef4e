//! Measures a link with requests that the kernel at its far end answers: pings for the whole link, or TCP handshakes for one port. The
//! answers show all delays, losses and other effects on the link, whether schism, netem or a real network causes them. No program
//! needs to run at the far end.

mod handshakes;
mod pings;

use std::{
    net::SocketAddr,
    str::FromStr,
    time::{Duration, Instant},
};

use serde::{Deserialize, Serialize};

/// The quantity to measure.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum What {
    /// The median round-trip time, in microseconds.
    Delay,
    /// The share of requests without an answer, in percent.
    Loss,
    /// The share of answers that arrived twice, in percent.
    Duplicate,
    /// The share of answers that arrived after the answer to a later request, in percent.
    Reorder,
    /// The share of answers whose bytes differ from the request, in percent.
    Damage,
    /// The rate in thousands of bits per second.
    Rate,
}

impl What {
    const ALL: [Self; 6] = [
        Self::Delay,
        Self::Loss,
        Self::Duplicate,
        Self::Reorder,
        Self::Damage,
        Self::Rate,
    ];

    /// Returns the name on the command line.
    pub const fn word(self) -> &'static str {
        match self {
            Self::Delay => "delay",
            Self::Loss => "loss",
            Self::Duplicate => "duplicate",
            Self::Reorder => "reorder",
            Self::Damage => "damage",
            Self::Rate => "rate",
        }
    }

    /// Returns whether handshakes show this. They carry no data, and the kernel hides a second answer.
    pub const fn shows_in_handshakes(self) -> bool {
        matches!(self, Self::Delay | Self::Loss | Self::Reorder)
    }
}

impl FromStr for What {
    type Err = String;

    fn from_str(word: &str) -> Result<Self, String> {
        let found = Self::ALL.into_iter().find(|it| it.word() == word);
        found.ok_or_else(|| {
            let all = Self::ALL.map(Self::word).join(", ");
            format!("unknown measure {word:?}: expected one of {all}")
        })
    }
}

/// The settings for sending requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Requests {
    /// The number of requests.
    pub count: u16,
    /// The time between two requests. To measure a rate, it is zero. The answers then arrive as fast as the link lets them.
    pub gap: Duration,
    /// The number of bytes in a ping.
    pub size: usize,
    /// The time after which an answer counts as lost. For pings, it begins with the last request.
    pub wait: Duration,
}

/// The times at which the requests were sent, and the answers with the times at which they came.
type Exchange = (Vec<Instant>, Vec<(Instant, Answer)>);

/// Measures the link to an address, and returns a whole number with its unit. The port 0 stands for pings, which need root.
pub fn measure(what: What, to: SocketAddr, requests: Requests) -> Result<String, String> {
    let said = exchange(to, requests)?.say(what)?;
    Ok(match to.port() {
        0 => said,
        port => format!("{said}, at port {port}"),
    })
}

/// Returns the median time of a request to an address, if any is answered.
pub fn round_trip(to: SocketAddr, requests: Requests) -> Option<Duration> {
    let seen = exchange(to, requests).ok()?;
    (seen.answered > 0).then_some(seen.median)
}

fn exchange(to: SocketAddr, requests: Requests) -> Result<Seen, String> {
    let (sent, came) = match to.port() {
        0 => pings::exchange(to.ip(), requests).map_err(|e| format!("{}: {e}", to.ip()))?,
        _ => handshakes::exchange(to, requests).map_err(|e| format!("{to}: {e}"))?,
    };
    Ok(sum_up(&sent, &came, requests.size))
}

/// The summary of the answers.
#[derive(Debug, Default, PartialEq)]
struct Seen {
    sent: usize,
    answered: usize,
    twice: usize,
    late: usize,
    damaged: usize,
    median: Duration,
    kilobits: u64,
}

impl Seen {
    /// Returns the measured number and its unit.
    fn say(&self, what: What) -> Result<String, String> {
        let share = |part: usize, whole: usize, words: &str| {
            let percent = (part * 100 + whole / 2) / whole.max(1);
            format!("{percent} % {words}, {part} of {whole}")
        };
        if self.answered == 0 && what != What::Loss {
            return Err(format!("none of {} requests was answered", self.sent));
        }
        Ok(match what {
            What::Loss => share(self.sent - self.answered, self.sent, "lost"),
            What::Duplicate => share(self.twice, self.answered, "came twice"),
            What::Reorder => share(self.late, self.answered, "out of order"),
            What::Damage => share(self.damaged, self.answered, "damaged"),
            What::Delay => format!(
                "{} us round trip, the median of {}",
                self.median.as_micros(),
                self.answered
            ),
            What::Rate => format!("{} kbit/s, of {} answers", self.kilobits, self.answered),
        })
    }
}

/// The sequence number of an answer, and whether it was damaged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Answer {
    sequence: u16,
    damaged: bool,
}

fn sum_up(sent: &[Instant], came: &[(Instant, Answer)], size: usize) -> Seen {
    let mut seen = Seen {
        sent: sent.len(),
        ..Seen::default()
    };
    let mut first: Vec<Option<Instant>> = vec![None; sent.len()];
    let mut again = vec![false; sent.len()];
    let mut latest = 0;
    for (at, answer) in came {
        let Some(place) = first.get_mut(usize::from(answer.sequence)) else {
            continue;
        };
        if place.is_some() {
            again[usize::from(answer.sequence)] = true;
            continue;
        }
        *place = Some(*at);
        seen.answered += 1;
        seen.damaged += usize::from(answer.damaged);
        seen.late += usize::from(answer.sequence < latest);
        latest = latest.max(answer.sequence);
    }
    seen.twice = again.into_iter().filter(|twice| *twice).count();
    let mut trips: Vec<Duration> = sent
        .iter()
        .zip(&first)
        .filter_map(|(sent, came)| Some(came.as_ref()?.saturating_duration_since(*sent)))
        .collect();
    trips.sort_unstable();
    seen.median = trips.get(trips.len() / 2).copied().unwrap_or_default();
    let arrivals = first.iter().flatten();
    if let (Some(from), Some(to)) = (arrivals.clone().min(), arrivals.max()) {
        // The measured time starts when the first answer arrives, so the bytes of the first answer do not count. Each other
        // answer counts as `size` bytes plus 20 bytes for the IP header.
        let bits = (seen.answered - 1) as f64 * (size + 20) as f64 * 8.0;
        let span = to.duration_since(*from).as_secs_f64().max(1e-6);
        seen.kilobits = (bits / span / 1e3) as u64;
    }
    seen
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn answers_are_summed_up() {
        let start = Instant::now();
        let ms = |n: u64| start + Duration::from_millis(n);
        let sent: Vec<Instant> = (0..5).map(|i| ms(i * 10)).collect();
        let came = |at, sequence, damaged| (ms(at), Answer { sequence, damaged });
        // Request 0 is answered twice, request 2 before request 1, request 3 with damage, and request 4 not at all. Request 9
        // was never sent.
        let came = [
            came(5, 0, false),
            came(6, 0, false),
            came(25, 2, false),
            came(30, 1, false),
            came(45, 3, true),
            came(46, 9, false),
        ];
        let seen = sum_up(&sent, &came, 980);
        let say = |what| seen.say(what).unwrap();
        assert_eq!(say(What::Loss), "20 % lost, 1 of 5");
        assert_eq!(say(What::Duplicate), "25 % came twice, 1 of 4");
        assert_eq!(say(What::Reorder), "25 % out of order, 1 of 4");
        assert_eq!(say(What::Damage), "25 % damaged, 1 of 4");
        assert_eq!(say(What::Delay), "15000 us round trip, the median of 4");
        // After the first answer, 3000 bytes arrive in 40 ms.
        assert_eq!(say(What::Rate), "600 kbit/s, of 4 answers");
    }

    #[test]
    fn without_answers_only_loss_can_be_measured() {
        let seen = sum_up(&[Instant::now()], &[], 64);
        assert_eq!(seen.say(What::Loss).unwrap(), "100 % lost, 1 of 1");
        assert_eq!(
            seen.say(What::Delay).unwrap_err(),
            "none of 1 requests was answered"
        );
    }
}
