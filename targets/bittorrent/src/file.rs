//! A file that a node publishes, and the torrent that describes it (BEP 3). The file carries messages of the workload
//! `broadcast`. Each message is an integer.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use sha1::{Digest as _, Sha1};

use crate::text::hex;

/// The size of a piece, the unit in which peers check and share a file.
const PIECE: usize = 16 << 10;
/// The size of each file: two whole pieces, and part of a third.
const SIZE: usize = 40_000;

/// A published file.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct File {
    /// The name of the file: the first of `messages`, written as a decimal number.
    pub(crate) name: String,
    /// The name of the node that publishes the file.
    pub(crate) publisher: String,
    /// The messages in the file.
    pub(crate) messages: Vec<i64>,
    /// The SHA-1 hash of the whole content.
    pub(crate) sum: String,
    /// The info hash, by which peers identify the torrent.
    pub(crate) hash: String,
    /// The torrent, encoded in base64 for the BitTorrent daemon, Transmission.
    pub(crate) torrent: String,
}

impl File {
    /// Creates a file with these messages, and returns it with its content. `tracker` is the URL from which a daemon gets the
    /// addresses of its peers.
    pub(crate) fn new(publisher: &str, messages: Vec<i64>, tracker: &str) -> (Self, Vec<u8>) {
        let name = messages.first().copied().unwrap_or_default().to_string();
        let content = content(&messages);
        let hashes = content.chunks(PIECE).flat_map(Sha1::digest);
        let pieces: Vec<u8> = hashes.collect();
        let mut info = format!(
            "d6:lengthi{SIZE}e4:name{}:{name}12:piece lengthi{PIECE}e6:pieces{}:",
            name.len(),
            pieces.len()
        )
        .into_bytes();
        info.extend(pieces);
        info.push(b'e');
        let mut torrent = format!("d8:announce{}:{tracker}4:info", tracker.len()).into_bytes();
        torrent.extend(&info);
        torrent.push(b'e');
        let file = Self {
            name,
            publisher: publisher.to_owned(),
            messages,
            sum: hex(&Sha1::digest(&content)),
            hash: hex(&Sha1::digest(&info)),
            torrent: STANDARD.encode(&torrent),
        };
        (file, content)
    }
}

/// Returns the content of a file: its messages, and then bytes that differ from those of all other files.
fn content(messages: &[i64]) -> Vec<u8> {
    let mut content = format!("{messages:?}\n").into_bytes();
    let mut state = messages.first().copied().unwrap_or_default() as u64;
    while content.len() < SIZE {
        // This is the linear congruential generator of Donald Knuth's MMIX.
        state = state
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        content.extend(state.to_be_bytes());
    }
    content.truncate(SIZE);
    content
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_has_several_pieces_and_shares_none_with_another_file() {
        let (one, content) = File::new("n1", vec![7, 9], "http://127.0.0.1/peers");
        let (other, others) = File::new("n1", vec![8], "http://127.0.0.1/peers");
        assert_eq!((content.len(), content.len().div_ceil(PIECE)), (SIZE, 3));
        assert!(content.starts_with(b"[7, 9]\n"));
        assert_eq!((one.name.as_str(), other.name.as_str()), ("7", "8"));
        for at in (0..SIZE).step_by(PIECE) {
            assert_ne!(content[at..at + 64], others[at..at + 64]);
        }
        assert_ne!((&one.hash, &one.sum), (&other.hash, &other.sum));
    }

    #[test]
    fn the_tracker_url_does_not_change_the_info_hash() {
        let (here, _) = File::new("n1", vec![1], "http://127.0.0.1/peers");
        let (there, _) = File::new("n1", vec![1], "http://127.0.0.2/peers");
        assert_eq!(here.hash, there.hash);
        assert_ne!(here.torrent, there.torrent);
        assert_eq!(here.hash.len(), 40);
    }
}
