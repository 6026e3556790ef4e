//! Parses the command-line rules that say how `schism node packets` delays, drops or changes packets. Each argument is one rule:
//! `10.0.0.2,fd00::2 delay=50000 jitter=10000 distribution=normal loss=5`. First come the source addresses, and then the effects
//! on their packets. Times are in microseconds, probabilities in percent, and rates in bits per second. With the word
//! `outgoing`, the addresses are those of the receivers.

use std::{net::IpAddr, str::FromStr, time::Duration};

/// The treatment of packets from some addresses, or to them.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Rule {
    pub(super) peers: Vec<IpAddr>,
    pub(super) is_outgoing: bool,
    pub(super) treatment: Treatment,
}

/// The effects on a packet. Probabilities range from 0 to 1.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct Treatment {
    pub(super) delay: Duration,
    pub(super) jitter: Duration,
    pub(super) distribution: Distribution,
    pub(super) loss: f64,
    pub(super) duplicate: f64,
    pub(super) reorder: f64,
    pub(super) corrupt: f64,
    /// Whether the checksum of a damaged packet is corrected, so that the receiver accepts the packet.
    pub(super) undetected: bool,
    /// The rate in bits per second; zero means no limit.
    pub(super) rate: u64,
}

/// The distribution of delays around their mean. For `Normal` and `Pareto`, the jitter is one standard deviation.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Distribution {
    /// All delays within the jitter are equally likely.
    #[default]
    Uniform,
    /// The normal distribution.
    Normal,
    /// The Pareto distribution: most delays are slightly below the mean, and a few are far above it.
    Pareto,
}

/// An error in a rule.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum BadRule {
    #[error("{0:?} is not an IP address")]
    Address(String),
    #[error("{0:?} is not NAME=VALUE")]
    Word(String),
    #[error(
        "unknown treatment {0:?}: expected one of delay, jitter, distribution, loss, duplicate, reorder, corrupt, undetected or rate"
    )]
    Name(String),
    #[error("{name}={value}: {why}")]
    Value {
        name: String,
        value: String,
        why: &'static str,
    },
}

impl Treatment {
    /// Returns whether the treatment must see each network packet separately. If not, the kernel is allowed to merge several
    /// packets into a larger one.
    pub(super) fn singly(&self) -> bool {
        self.loss > 0.0 || self.reorder > 0.0 || self.whole()
    }

    /// Returns whether the treatment needs the full contents of each packet, to duplicate or corrupt it.
    pub(super) fn whole(&self) -> bool {
        self.duplicate > 0.0 || self.corrupt > 0.0
    }
}

impl FromStr for Rule {
    type Err = BadRule;

    fn from_str(text: &str) -> Result<Self, BadRule> {
        let mut words = text.split_whitespace().peekable();
        let peers = words
            .next()
            .unwrap_or_default()
            .split(',')
            .map(|ip| ip.parse().map_err(|_| BadRule::Address(ip.to_owned())))
            .collect::<Result<_, _>>()?;
        let is_outgoing = words.next_if_eq(&"outgoing").is_some();
        let mut treatment = Treatment::default();
        for word in words {
            let (name, value) = word
                .split_once('=')
                .ok_or_else(|| BadRule::Word(word.to_owned()))?;
            treatment.set(name, value)?;
        }
        Ok(Self {
            peers,
            is_outgoing,
            treatment,
        })
    }
}

impl Treatment {
    fn set(&mut self, name: &str, value: &str) -> Result<(), BadRule> {
        let bad = |why| BadRule::Value {
            name: name.to_owned(),
            value: value.to_owned(),
            why,
        };
        let time = || {
            value
                .parse()
                .map(Duration::from_micros)
                .map_err(|_| bad("not a number of microseconds"))
        };
        let share = || match value.parse::<f64>() {
            Ok(percent) if (0.0..=100.0).contains(&percent) => Ok(percent / 100.0),
            _ => Err(bad("not a percentage from 0 to 100")),
        };
        match name {
            "delay" => self.delay = time()?,
            "jitter" => self.jitter = time()?,
            "distribution" => {
                self.distribution = match value {
                    "uniform" => Distribution::Uniform,
                    "normal" => Distribution::Normal,
                    "pareto" => Distribution::Pareto,
                    _ => return Err(bad("expected uniform, normal or pareto")),
                };
            }
            "loss" => self.loss = share()?,
            "duplicate" => self.duplicate = share()?,
            "reorder" => self.reorder = share()?,
            "corrupt" => self.corrupt = share()?,
            "undetected" => {
                self.undetected = value.parse().map_err(|_| bad("neither true nor false"))?;
            }
            "rate" => {
                self.rate = value
                    .parse()
                    .map_err(|_| bad("not a number of bits per second"))?;
            }
            _ => return Err(BadRule::Name(name.to_owned())),
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_field_of_a_rule_is_parsed() {
        let rule: Rule = "10.0.0.2,fd00::2 delay=50000 jitter=10000 distribution=pareto loss=12.5 duplicate=1 reorder=25 corrupt=100 undetected=true rate=1000000"
            .parse()
            .unwrap();
        assert_eq!(
            rule.peers,
            ["10.0.0.2", "fd00::2"].map(|ip| ip.parse::<IpAddr>().unwrap())
        );
        assert_eq!(
            rule.treatment,
            Treatment {
                delay: Duration::from_millis(50),
                jitter: Duration::from_millis(10),
                distribution: Distribution::Pareto,
                loss: 0.125,
                duplicate: 0.01,
                reorder: 0.25,
                corrupt: 1.0,
                undetected: true,
                rate: 1_000_000,
            }
        );
    }

    #[test]
    fn each_invalid_rule_has_its_own_error_message() {
        let said = |text: &str| text.parse::<Rule>().unwrap_err().to_string();
        assert_eq!(said(""), r#""" is not an IP address"#);
        assert_eq!(said("n2 delay=1"), r#""n2" is not an IP address"#);
        assert_eq!(said("::1 delay"), r#""delay" is not NAME=VALUE"#);
        assert!(said("::1 dealy=1").starts_with(r#"unknown treatment "dealy""#));
        assert_eq!(
            said("::1 loss=101"),
            "loss=101: not a percentage from 0 to 100"
        );
        assert_eq!(
            said("::1 loss=nan"),
            "loss=nan: not a percentage from 0 to 100"
        );
        assert_eq!(
            said("::1 delay=-1"),
            "delay=-1: not a number of microseconds"
        );
    }

    #[test]
    fn only_delay_and_rate_allow_merged_packets() {
        let singly = |text: &str| text.parse::<Rule>().unwrap().treatment.singly();
        assert!(!singly("::1 delay=1 jitter=1 rate=1"));
        for one in ["loss=1", "reorder=1", "duplicate=1", "corrupt=1"] {
            assert!(singly(&format!("::1 {one}")), "{one}");
        }
    }
}
