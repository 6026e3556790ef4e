//! The option `ports` of `partition` and `packets`.

use std::fmt;

use rand::{SeedableRng as _, seq::IndexedRandom as _};
use rand_pcg::Pcg64;
use serde::{Deserialize, Serialize};

use crate::{Case, FaultSpec, Skip};

/// The ports to which a fault of the network is limited.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "Written", into = "Written")]
pub enum Ports {
    /// These ports. An empty list means no limit.
    These(Vec<u16>),
    /// A port of the servers, which each injection draws anew.
    One,
}

#[derive(Serialize, Deserialize)]
#[serde(
    untagged,
    expecting = "expected a list of ports, such as [2380], or the word one"
)]
enum Written {
    List(Vec<u16>),
    Number(u16),
    Word(String),
}

const ONE: &str = "one";

impl TryFrom<Written> for Ports {
    type Error = String;

    fn try_from(written: Written) -> Result<Self, String> {
        match written {
            Written::List(ports) => Ok(Self::These(ports)),
            Written::Number(port) => Ok(Self::These(vec![port])),
            Written::Word(word) if word == ONE => Ok(Self::One),
            Written::Word(word) => Err(format!(
                "{word:?} is no port: write a list, such as [2380], or the word {ONE}"
            )),
        }
    }
}

impl From<Ports> for Written {
    fn from(ports: Ports) -> Self {
        match ports {
            Ports::These(ports) => Self::List(ports),
            Ports::One => Self::Word(ONE.to_owned()),
        }
    }
}

impl Default for Ports {
    fn default() -> Self {
        Self::These(Vec::new())
    }
}

impl Ports {
    /// Returns whether there is no limit.
    pub(super) fn is_all(&self) -> bool {
        *self == Self::default()
    }

    /// Returns the ports that are named. [`FaultSpec::with_drawn_port`] names one before a fault is planned.
    pub(super) fn named(&self) -> &[u16] {
        match self {
            Self::These(ports) => ports,
            Self::One => &[],
        }
    }

    /// Refuses a port that does not exist.
    pub(super) fn check(&self, case: &mut Case<'_>) {
        if self.named().contains(&0) {
            case.refuse(
                "port 0 does not exist",
                "name the ports of the system under test",
            );
        }
    }
}

/// Ports as part of a description: `port 2379, 2380`.
pub(crate) struct Listed<'a>(pub(crate) &'a [u16]);

impl fmt::Display for Listed<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ports = Vec::from_iter(self.0.iter().map(u16::to_string));
        write!(f, "port {}", ports.join(", "))
    }
}

impl FaultSpec {
    /// Returns the fault with one of the `known` ports of the servers in place of `ports: one`, in a cluster of this size.
    pub(crate) fn with_drawn_port(
        &self,
        seed: u64,
        size: usize,
        known: impl FnOnce() -> Vec<u16>,
    ) -> Result<Self, Skip> {
        let mut fault = self.clone();
        let only_clients = fault.hits_only_clients(size);
        let (Self::Partition(super::Partition { ports, .. })
        | Self::Packets(super::Packets { ports, .. })) = &mut fault
        else {
            return Ok(fault);
        };
        if *ports == Ports::One && only_clients {
            // The clients use only one anyway.
            *ports = Ports::default();
        } else if *ports == Ports::One {
            // The fault makes its own choices with the seed itself.
            let rng = &mut Pcg64::seed_from_u64(seed.rotate_left(32));
            let port = known().choose(rng).copied();
            let none = || Skip("no server was seen to listen at a TCP port".to_owned());
            *ports = Ports::These(vec![port.ok_or_else(none)?]);
        }
        Ok(fault)
    }
}
