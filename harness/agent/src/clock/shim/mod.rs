//! The *shim*: code that replaces the clock functions in another process, so that the process reads a wrong time. The original
//! functions are in the vDSO, a small library that the kernel maps into the memory of each process.
//!
//! The shim has its own versions of `clock_gettime`, `gettimeofday` and `time`. They get the time from the kernel, with a system
//! call. For `CLOCK_REALTIME` and `CLOCK_REALTIME_COARSE`, they add `offset + (t - base) * rate` to the kernel's time `t`.
//! Other clocks do not change. Schism overwrites only the first bytes of each original function, with a jump into the shim. A
//! thread that is already past these bytes completes the original function normally.
//!
//! # Changing the parameters of a running process
//! The parameters are `offset`, `base` and `rate`. There are two slots for them, and a one-byte counter called the *turn*. The
//! lowest bit of the turn selects the slot in use. To change the parameters, the writer (schism) fills the other slot, and then
//! adds one to the turn in a second write. A reader (a thread that runs the shim) reads the turn, the slot, and the turn again.
//! If the turn has changed, the reader starts over.
//!
//! This protocol has three advantages. The process keeps running during a change. No reader sees a mixture of two slots. If a
//! writer dies halfway, the old parameters stay in force. (The idea is from Lamport, "Concurrent reading and writing", CACM
//! 20(11), 1977.)
//!
//! # Layout of the state
//! The *state* is the data at the end of the shim:
//!
//! | at | what |
//! |---|---|
//! | 0 | [`MARK`] |
//! | 8 | the turn |
//! | 16 | the name of the fault that has changed this clock, 47 bytes at most, then zeros |
//! | 64, 88 | the slots: offset, base (both in nanoseconds), rate (in units of 2⁻³²) |

mod aarch64;
mod x86_64;

#[cfg(target_arch = "aarch64")]
pub(super) use aarch64::{MACHINE, detour, shim};
#[cfg(target_arch = "x86_64")]
pub(super) use x86_64::{MACHINE, detour, shim};

use super::skew::Skew;

/// The magic bytes at the start of a state. They show that schism wrote the bytes after them.
pub(super) const MARK: [u8; 8] = *b"schism\0\x01";
/// The length of a state in bytes.
pub(super) const STATE: usize = 112;
/// The position of the turn in a state.
pub(super) const TURN: usize = 8;
const NAME: std::ops::Range<usize> = 16..64;
const SLOT: usize = 24;

/// The replacement code for this architecture.
pub(super) struct Shim {
    /// The whole code. Its last [`STATE`] bytes are its state.
    pub(super) code: &'static [u8],
    /// The functions to replace: the name of each in the vDSO, and the position of its replacement in `code`.
    pub(super) functions: Vec<(&'static str, usize)>,
}

impl Shim {
    /// Returns the position of the state in `code`.
    pub(super) fn state(&self) -> usize {
        self.code.len() - STATE
    }
}

/// Returns the position of the slot that is in use at this turn.
pub(super) fn slot(turn: u8) -> usize {
    NAME.end + usize::from(turn & 1) * SLOT
}

/// The contents of a state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct State {
    pub(super) turn: u8,
    /// The name of the fault that has changed this clock.
    pub(super) name: String,
    pub(super) skew: Skew,
}

impl State {
    /// Decodes a state. Returns `None` if these bytes are not a state that schism wrote.
    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        if bytes.len() < STATE || !bytes.starts_with(&MARK) {
            return None;
        }
        let turn = bytes[TURN];
        let at = slot(turn);
        let name = &bytes[NAME];
        let end = name.iter().position(|byte| *byte == 0)?;
        Some(Self {
            turn,
            name: String::from_utf8(name[..end].to_vec()).ok()?,
            skew: Skew::from_bytes(bytes[at..at + SLOT].try_into().ok()?),
        })
    }

    /// Encodes the state. Only the slot in use has parameters; the other one is zero.
    pub(super) fn encode(&self) -> [u8; STATE] {
        let mut bytes = [0; STATE];
        bytes[..MARK.len()].copy_from_slice(&MARK);
        bytes[TURN] = self.turn;
        let name = self.name.as_bytes();
        let kept = name.len().min(NAME.len() - 1);
        bytes[NAME.start..NAME.start + kept].copy_from_slice(&name[..kept]);
        let at = slot(self.turn);
        bytes[at..at + SLOT].copy_from_slice(&self.skew.to_bytes());
        bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_state_is_read_as_it_was_written() {
        for turn in [0, 1, 254, 255] {
            let state = State {
                turn,
                name: "f3-n1".into(),
                skew: Skew {
                    offset: -7,
                    base: 11,
                    rate: 13,
                },
            };
            assert_eq!(State::decode(&state.encode()), Some(state));
        }
    }

    #[test]
    fn foreign_bytes_do_not_decode_as_a_state() {
        assert_eq!(State::decode(&[0; STATE]), None);
        assert_eq!(State::decode(&MARK), None);
    }
}
