//! Makes the random words of a new cluster, such as its password.

use std::sync::OnceLock;

use rustix::rand::{GetRandomFlags, getrandom};

static PINNED: OnceLock<u128> = OnceLock::new();

/// Returns 32 random hexadecimal digits. Use it for all that is drawn once for a cluster, and that its data directories may remember.
pub fn token() -> String {
    let random = || {
        let mut bytes = [0; 16];
        getrandom(&mut bytes, GetRandomFlags::empty()).expect("Linux has had getrandom since 3.17");
        u128::from_ne_bytes(bytes)
    };
    format!("{:032x}", PINNED.get().copied().unwrap_or_else(random))
}

/// Makes all further [tokens](token) of this process the same, so that one cluster can start on the data of another. They are then no
/// secret, so this is only for clusters that nobody else can reach.
pub fn pin_tokens(to: u128) {
    PINNED.get_or_init(|| to);
}
