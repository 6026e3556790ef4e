//! What brings the behaviour of a caveat about. Each entry of [`Caveat::after`](super::Caveat::after) is one trigger, written as a
//! kind of fault and its limits: `kill`, or `power back=10s grace=10s nodes=3 among=n1,n2,n3`. `concurrent=cas` is a race between calls.

use std::{collections::BTreeSet, fmt, time::Duration};

use history::{Nanos, fault::FaultSpan};

use super::{all_versions, matches};

/// Limits what a fault can explain: see [`Caveat::when`](super::Caveat::when). Times count in whole seconds.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Limits {
    back: Option<u64>,
    grace: Option<u64>,
    lasting: Option<u64>,
    nodes: Option<u64>,
    to: Option<[u64; 2]>,
}

impl Limits {
    /// No limit: the fault explains all that comes after its beginning.
    pub const NONE: Self = Self {
        back: None,
        grace: None,
        lasting: None,
        nodes: None,
        to: None,
    };
    /// Until ten seconds after the fault is healed. It may lose earlier writes of any age.
    pub const UNTIL_HEALED: Self = Self::NONE.grace(10);
    /// Like [`UNTIL_HEALED`](Self::UNTIL_HEALED), but of the earlier writes, the fault may lose only those of the last ten seconds.
    pub const RECENT: Self = Self::UNTIL_HEALED.back(10);
    /// Like [`RECENT`](Self::RECENT), with the time that a cluster may take to replace its leader and to tell the old one.
    pub const FAILOVER: Self = Self::RECENT.grace(30);

    /// Ends the behaviour this many seconds after the fault is healed.
    #[must_use]
    pub const fn grace(mut self, seconds: u64) -> Self {
        self.grace = Some(seconds);
        self
    }

    /// Spares the writes that were made more than this many seconds before the fault.
    #[must_use]
    pub const fn back(mut self, seconds: u64) -> Self {
        self.back = Some(seconds);
        self
    }

    /// Demands that the fault lasts this many seconds or more.
    #[must_use]
    pub const fn lasting(mut self, seconds: u64) -> Self {
        self.lasting = Some(seconds);
        self
    }

    /// Demands that this many nodes are in trouble together: from this fault, or from others within its grace.
    #[must_use]
    pub const fn on(mut self, nodes: usize) -> Self {
        self.nodes = Some(nodes as u64);
        self
    }

    /// Demands that a node has run a release of this series, such as `[3, 6]`, or of a later one.
    #[must_use]
    pub const fn to(mut self, series: [u64; 2]) -> Self {
        self.to = Some(series);
        self
    }

    /// Returns whether a fault is long and wide enough. `all` are the faults of its run. Only the nodes `among` count.
    fn admit(
        &self,
        fault: &FaultSpan,
        all: &[FaultSpan],
        version: Option<&str>,
        among: Among<'_>,
    ) -> bool {
        let counts = |node: &&String| among.is_none_or(|it| it.split(',').any(|it| it == *node));
        let end = self.end(fault);
        let together = all.iter().filter(|other| {
            other.took_effect()
                && (other.id == fault.id || !other.facts.only_clients)
                && other.began <= end
                && fault.began <= self.end(other)
        });
        let hit = together.flat_map(|it| it.nodes.iter().chain(it.sides.iter().flatten()));
        let hit = hit.filter(counts);
        let lasted = fault
            .healed
            .map_or(Duration::MAX, |at| at.since(fault.began));
        let mut ran = all_versions(version.unwrap_or_default());
        (among.is_none() || fault.nodes.iter().any(|it| counts(&it)))
            && self.lasting.is_none_or(|least| lasted.as_secs() >= least)
            && self
                .nodes
                .is_none_or(|least| BTreeSet::from_iter(hit).len() as u64 >= least)
            && self
                .to
                .is_none_or(|series| ran.any(|one| one[..] >= series[..]))
    }

    /// Returns the time at which the behaviour ends that this fault has brought about.
    pub(super) fn end(&self, fault: &FaultSpan) -> Nanos {
        let end = fault.healed.zip(self.grace);
        Nanos(end.map_or(u64::MAX, |(healed, grace)| {
            healed.0.saturating_add(nanos(grace))
        }))
    }

    /// Returns the times between which the writes were made that a fault may lose. Other faults at that time make the period
    /// longer, because they may keep a replica behind, or a replaced leader ignorant.
    pub(super) fn at_risk(&self, fault: &FaultSpan, all: &[FaultSpan]) -> (Nanos, Nanos) {
        let of = |fault: &FaultSpan| {
            let from = self
                .back
                .map_or(0, |back| fault.began.0.saturating_sub(nanos(back)));
            (Nanos(from), self.end(fault))
        };
        let own = of(fault);
        let others = all
            .iter()
            .filter(|other| other.took_effect() && other.overlaps(own.0, own.1))
            .filter(|other| !other.facts.only_clients);
        others
            .map(of)
            .fold(own, |a, b| (a.0.min(b.0), a.1.max(b.1)))
    }
}

fn nanos(seconds: u64) -> u64 {
    seconds.saturating_mul(1_000_000_000)
}

/// The names of the only nodes that count, with commas between them.
type Among<'a> = Option<&'a str>;

/// One way in which the behaviour of a caveat comes about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Trigger<'a> {
    /// A fault of this kind, within these limits. The kind `*` stands for all.
    Fault(&'a str, Limits, Among<'a>),
    /// A call of this function that is concurrent with another change.
    Race(&'a str),
}

impl<'a> Trigger<'a> {
    /// Reads what `Display` has written.
    pub(super) fn read(entry: &'a str) -> Option<Self> {
        if let Some(function) = entry.strip_prefix("concurrent=") {
            return Some(Self::Race(function));
        }
        let mut words = entry.split(' ');
        let (kind, mut limits, mut among) = (words.next()?, Limits::NONE, None);
        for word in words {
            let (name, value) = word.split_once('=')?;
            let seconds = || value.strip_suffix('s')?.parse().ok();
            limits = match name {
                "back" => limits.back(seconds()?),
                "grace" => limits.grace(seconds()?),
                "lasting" => limits.lasting(seconds()?),
                "nodes" => limits.on(value.parse().ok()?),
                "to" => limits.to(all_versions(value).next()?.try_into().ok()?),
                "among" => {
                    among = Some(value);
                    limits
                }
                _ => return None,
            };
        }
        Some(Self::Fault(kind, limits, among))
    }

    /// Returns the faults that pull the trigger, each with the trigger's limits. Only a fault that was verified does.
    pub(super) fn faults(
        self,
        all: &'a [FaultSpan],
        version: Option<&'a str>,
    ) -> impl Iterator<Item = (&'a FaultSpan, Limits)> {
        all.iter().filter_map(move |fault| match self {
            Self::Fault(kind, limits, among) => {
                // What systems document about a bad network is about the links between their nodes.
                let is_meant = kind == "*" || !fault.facts.only_clients;
                let fits = fault.took_effect() && is_meant && matches(kind, &fault.kind);
                (fits && limits.admit(fault, all, version, among)).then_some((fault, limits))
            }
            Self::Race(_) => None,
        })
    }
}

impl fmt::Display for Trigger<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (kind, limits, among) = match self {
            Self::Race(function) => return write!(f, "concurrent={function}"),
            Self::Fault(kind, limits, among) => (kind, limits, among),
        };
        f.write_str(kind)?;
        for (name, value, unit) in [
            ("back", limits.back, "s"),
            ("grace", limits.grace, "s"),
            ("lasting", limits.lasting, "s"),
            ("nodes", limits.nodes, ""),
        ] {
            if let Some(value) = value {
                write!(f, " {name}={value}{unit}")?;
            }
        }
        if let Some(nodes) = among {
            write!(f, " among={nodes}")?;
        }
        limits
            .to
            .map_or(Ok(()), |[major, minor]| write!(f, " to={major}.{minor}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cut_of_only_the_clients_brings_about_nothing_that_a_partition_does() {
        let pulls = |entry, only_clients| {
            let mut cut = FaultSpan {
                kind: "partition".to_owned(),
                injected: Some(Nanos(1)),
                verified: Some((true, String::new())),
                ..FaultSpan::default()
            };
            cut.facts.only_clients = only_clients;
            Trigger::read(entry).unwrap().faults(&[cut], None).count() == 1
        };
        assert!(pulls("partition", false) && !pulls("partition", true) && pulls("*", true));
    }

    #[test]
    fn a_trigger_is_read_as_it_was_written() {
        let all = Limits::FAILOVER.lasting(15).on(3).to([3, 6]);
        for (trigger, text) in [
            (Trigger::Fault("kill", Limits::NONE, None), "kill"),
            (
                Trigger::Fault("*", all, Some("a,b")),
                "* back=10s grace=30s lasting=15s nodes=3 among=a,b to=3.6",
            ),
            (Trigger::Race("cas"), "concurrent=cas"),
        ] {
            assert_eq!(trigger.to_string(), text);
            assert_eq!(Trigger::read(text), Some(trigger));
        }
        for wrong in ["kill grace=10", "kill soon", "kill speed=3", "kill to=3"] {
            assert_eq!(Trigger::read(wrong), None, "{wrong}");
        }
    }
}
