//! Reads one server's own replica of a topic, to compare it with the other replicas. All replicas have the same bytes below their
//! high watermark. The driver reads only from leaders, so this file sends its own requests. Since version 11 of the request
//! Fetch, followers answer it too (KIP-392).

use std::{
    hash::{DefaultHasher, Hasher as _},
    io::{Read as _, Write as _},
    net::{TcpStream, ToSocketAddrs as _},
    time::Duration,
};

use kit::{Digest, Node};

use crate::PORT;

/// The time within which a server must accept the connection, and answer each request.
const ANSWER: Duration = Duration::from_secs(3);
/// The number of bytes that one request asks for.
const PAGE: i32 = 1 << 20;

/// Returns a digest of each of these topics that the server on a node has a replica of.
pub(crate) fn digests(node: &Node, topics: &[&str]) -> Vec<Digest> {
    let mut digests = Vec::new();
    let Some(mut stream) = connect(node, PORT) else {
        return digests;
    };
    for topic in topics {
        let mut is_broken = false;
        let hashed = hash(|offset| {
            let answer = exchange(&mut stream, &request(topic, offset));
            is_broken = answer.is_none();
            answer
        });
        if is_broken {
            break;
        }
        digests.extend(hashed.map(|(end, hash)| Digest {
            node: node.name.clone(),
            of: format!("the topic {topic}"),
            position: format!("high watermark {end}"),
            digest: format!("hash {hash:016x}"),
        }));
    }
    digests
}

pub(crate) fn connect(node: &Node, port: u16) -> Option<TcpStream> {
    let address = (&node.address[..], port).to_socket_addrs().ok()?.next()?;
    let stream = TcpStream::connect_timeout(&address, ANSWER).ok()?;
    stream.set_read_timeout(Some(ANSWER)).ok()?;
    Some(stream)
}

/// Sends a request, and returns the answer.
pub(crate) fn exchange(stream: &mut TcpStream, request: &[u8]) -> Option<Vec<u8>> {
    let framed = [&(request.len() as u32).to_be_bytes(), request].concat();
    stream.write_all(&framed).ok()?;
    let mut size = [0; 4];
    stream.read_exact(&mut size).ok()?;
    let size = u64::from(u32::from_be_bytes(size));
    let mut answer = Vec::new();
    let received = stream.take(size).read_to_end(&mut answer).ok()?;
    (received as u64 == size).then_some(answer)
}

/// Returns the request for the messages from an offset on, including those of open and aborted transactions.
fn request(topic: &str, offset: i64) -> Vec<u8> {
    let (short, int, long) = (i16::to_be_bytes, i32::to_be_bytes, i64::to_be_bytes);
    let name = [&short(topic.len() as i16), topic.as_bytes()].concat();
    // Fetch, version 11, a correlation ID, and no client ID.
    let header = [&short(1)[..], &short(11), &int(0), &short(-1)].concat();
    // A consumer that does not wait, reads uncommitted messages, and has no session.
    let how = [
        &int(-1)[..],
        &int(0),
        &int(0),
        &int(PAGE),
        &[0],
        &int(0),
        &int(-1),
    ]
    .concat();
    // Partition 0, with any leader epoch.
    let partition = [&int(0)[..], &int(-1), &long(offset), &long(-1), &int(PAGE)].concat();
    // One topic with one partition, no topics to forget, and no rack.
    [
        &header[..],
        &how,
        &int(1),
        &name,
        &int(1),
        &partition,
        &int(0),
        &short(0),
    ]
    .concat()
}

/// Returns the high watermark of a replica, and a hash of its batches below that offset. `fetch` returns the server's answer for
/// an offset. Returns `None` if the server has no replica, or does not return all of it.
fn hash(mut fetch: impl FnMut(i64) -> Option<Vec<u8>>) -> Option<(i64, u64)> {
    let mut hasher = DefaultHasher::new();
    let (mut next, mut first_end) = (0, None);
    loop {
        let answer = fetch(next)?;
        let (end, mut batches) = page(&answer)?;
        let (from, end) = (next, *first_end.get_or_insert(end));
        while next < end
            && let Some((batch, after)) = batch(&mut batches)
        {
            hasher.write(batch);
            next = after;
        }
        if next >= end {
            return (next == end).then(|| (end, hasher.finish()));
        }
        if next <= from {
            return None;
        }
    }
}

/// Returns the high watermark and the batches in an answer, or `None` if the server reports an error.
fn page(mut answer: &[u8]) -> Option<(i64, &[u8])> {
    let rest = &mut answer;
    // Skip the correlation ID, the throttle time, an error that concerns sessions, the session ID, and the number of topics.
    take::<18>(rest)?;
    let name = usize::from(u16::from_be_bytes(take(rest)?));
    // Skip the topic's name, the number of partitions, and the partition's number.
    *rest = rest.get(name + 8..)?;
    let error = i16::from_be_bytes(take(rest)?);
    let end = i64::from_be_bytes(take(rest)?);
    // Skip two other offsets. Then skip the aborted transactions, the preferred replica, and the size of the batches.
    take::<16>(rest)?;
    let aborted = usize::try_from(i32::from_be_bytes(take(rest)?)).unwrap_or(0);
    (error == 0).then_some((end, rest.get(16 * aborted + 8..)?))
}

/// Takes the next batch of messages, and returns it with the offset that follows it. Returns `None` for a batch that is cut off,
/// as the last one of an answer may be.
fn batch<'a>(batches: &mut &'a [u8]) -> Option<(&'a [u8], i64)> {
    let mut header = *batches;
    let first = i64::from_be_bytes(take(&mut header)?);
    let size = u32::from_be_bytes(take(&mut header)?) as usize;
    // Skip the leader epoch, the format's version, the checksum and the attributes.
    take::<11>(&mut header)?;
    let last = i32::from_be_bytes(take(&mut header)?);
    let batch = batches.split_off(..12 + size)?;
    Some((batch, first.checked_add(i64::from(last) + 1)?))
}

pub(crate) fn take<const N: usize>(bytes: &mut &[u8]) -> Option<[u8; N]> {
    bytes.split_off(..N)?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the answer of a server whose log has one batch for each byte. The answer is cut off inside its third batch.
    fn answer(log: &[u8], from: i64, error: u8) -> Option<Vec<u8>> {
        let batch = |(value, offset): (&u8, i64)| {
            [
                &offset.to_be_bytes()[..],
                &[0, 0, 0, 16],
                &[0; 15],
                &[*value],
            ]
            .concat()
        };
        let batches = log.iter().zip(0..).skip(from as usize).flat_map(batch);
        let end = (log.len() as i64).to_be_bytes();
        let header = [
            &[0; 18][..],
            &[0, 1, b't'],
            &[0; 8],
            &[0, error],
            &end,
            &[0; 16],
            &[0xff; 8],
            &[0; 4],
        ];
        Some(
            header
                .concat()
                .into_iter()
                .chain(batches.take(83))
                .collect(),
        )
    }

    #[test]
    fn the_hash_covers_every_page_of_a_replica() {
        let of = |log: &[u8]| hash(|from| answer(log, from, 0)).expect("a whole replica");
        assert_eq!((of(b"").0, of(b"abcde").0), (0, 5));
        for other in [b"Xbcde", b"abXde", b"abcdX"] {
            assert_ne!(of(other).1, of(b"abcde").1);
        }
    }

    #[test]
    fn a_replica_that_cannot_be_read_to_its_end_is_left_out() {
        assert_eq!(hash(|from| answer(b"", from, 6)), None);
        assert_eq!(
            hash(|from| answer(&b"abcde"[..if from == 0 { 5 } else { 2 }], from, 0)),
            None
        );
    }
}
