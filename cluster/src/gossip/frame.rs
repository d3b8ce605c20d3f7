//! The format of a gossip datagram: a plaintext header, which is authenticated, and an encrypted payload.
//!
//! | bytes | field |
//! |---|---|
//! | 0–1 | `CG` |
//! | 2 | version of this layout |
//! | 3 | kind: gossip, hello or bye |
//! | 4–7 | key id |
//! | 8–23 | cluster id |
//! | 24–31 | sender's node id |
//! | 32–39 | sender's incarnation |
//! | 40–47 | sender's token, drawn at random for each incarnation |
//! | 48–55 | sequence number of the datagram within the sender's incarnation |
//! | 56–63 | receiver's token as the sender last received it, or 0 |
//! | 64– | encrypted payload, ending in a 16-byte tag |
//!
//! Numbers are big-endian. The header is plaintext so that a datagram of another version, cluster or secret is
//! recognised before any cryptography is done for it.

use super::counters::DropReason;
use wire::ids::{ClusterId, Incarnation, NodeId};

const MAGIC: [u8; 2] = *b"CG";

/// The version of this layout. Datagrams of other versions are dropped.
pub const VERSION: u8 = 1;

/// The size of the plaintext header.
pub const HEADER_BYTES: usize = 64;

/// Bytes of ChaCha20-Poly1305's tag.
pub const TAG: usize = 16;

/// The largest IPv4 datagram: 65,535 bytes minus the IP and UDP headers.
pub const DATAGRAM: usize = 65_507;

/// The largest payload that fits in a datagram.
pub const PAYLOAD_BYTES_MAX: usize = DATAGRAM - HEADER_BYTES - TAG;

/// What a datagram is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A chitchat message.
    Gossip = 0,
    /// Tells the receiver the sender's token, and asks it to resend a datagram that lacked this token. The hello
    /// carries that datagram's sequence number.
    Hello = 1,
    /// The sender is shutting down.
    Bye = 2,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Header {
    pub kind: Kind,
    pub key: u32,
    pub cluster: ClusterId,
    pub node: NodeId,
    pub incarnation: Incarnation,
    pub token: u64,
    pub number: u64,
    pub to: u64,
}

impl Header {
    pub fn bytes(&self) -> [u8; HEADER_BYTES] {
        let mut bytes = [0; HEADER_BYTES];
        bytes[..2].copy_from_slice(&MAGIC);
        bytes[2] = VERSION;
        bytes[3] = self.kind as u8;
        bytes[4..8].copy_from_slice(&self.key.to_be_bytes());
        bytes[8..24].copy_from_slice(&self.cluster.0);
        let numbers = [self.node.0, self.incarnation.0, self.token, self.number, self.to];
        for (place, number) in bytes[24..].chunks_exact_mut(8).zip(numbers) {
            place.copy_from_slice(&number.to_be_bytes());
        }
        bytes
    }

    /// Parses the header, which is not authenticated yet.
    pub fn read(datagram: &[u8]) -> Result<Header, DropReason> {
        let (head, sealed) = datagram.split_first_chunk::<HEADER_BYTES>().ok_or(DropReason::Malformed)?;
        if head[..2] != MAGIC || sealed.len() < TAG {
            return Err(DropReason::Malformed);
        }
        if head[2] != VERSION {
            return Err(DropReason::WrongVersion);
        }
        let kind = [Kind::Gossip, Kind::Hello, Kind::Bye].into_iter().find(|kind| *kind as u8 == head[3]);
        let number = |at: usize| u64::from_be_bytes(std::array::from_fn(|i| head[at + i]));
        Ok(Header {
            kind: kind.ok_or(DropReason::Malformed)?,
            key: u32::from_be_bytes(std::array::from_fn(|i| head[4 + i])),
            cluster: ClusterId(std::array::from_fn(|i| head[8 + i])),
            node: NodeId(number(24)),
            incarnation: Incarnation(number(32)),
            token: number(40),
            number: number(48),
            to: number(56),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn head() -> Header {
        Header {
            kind: Kind::Hello,
            key: 0xA1B2_C3D4,
            cluster: ClusterId([7; 16]),
            node: NodeId(3),
            incarnation: Incarnation(9),
            token: u64::MAX,
            number: 1,
            to: 0,
        }
    }

    fn datagram(head: &Header) -> Vec<u8> {
        [&head.bytes()[..], &[0; TAG]].concat()
    }

    #[test]
    fn a_header_survives_encoding_and_decoding() {
        assert_eq!(Header::read(&datagram(&head())), Ok(head()));
    }

    #[test]
    fn each_invalid_header_has_its_own_drop_reason() {
        let sound = datagram(&head());
        let with = |at: usize, byte: u8| {
            let mut changed = sound.clone();
            changed[at] = byte;
            Header::read(&changed)
        };
        assert_eq!(with(0, b'X'), Err(DropReason::Malformed));
        assert_eq!(with(2, VERSION + 1), Err(DropReason::WrongVersion));
        assert_eq!(with(3, 9), Err(DropReason::Malformed));
        for length in 0..sound.len() {
            assert_eq!(Header::read(&sound[..length]), Err(DropReason::Malformed), "{length} bytes");
        }
    }
}
