//! ICMP echo (RFC 792 and RFC 4443), over an unprivileged datagram socket, or else over a raw one.

use sdk::Result;
use service_support_network::ICMP_DENIED;
use socket2::{Domain, Protocol, Type};
use std::io;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::net::UdpSocket;
use tokio::time::{Instant, timeout_at};

const INTERVAL: Duration = Duration::from_millis(200);
/// The wait for replies after the last request.
const WAIT: Duration = Duration::from_secs(1);
/// The type, code, checksum, identifier and sequence number.
const HEADER_BYTES: usize = 8;

pub(crate) struct Socket {
    /// An ICMP socket sends and receives with the same calls as a UDP socket.
    socket: UdpSocket,
    address: SocketAddr,
}

impl Socket {
    pub(crate) fn open(address: SocketAddr) -> Result<Socket> {
        let protocol = if address.is_ipv4() { Protocol::ICMPV4 } else { Protocol::ICMPV6 };
        let open = |kind| {
            let socket = socket2::Socket::new(Domain::for_address(address), kind, Some(protocol))?;
            socket.set_nonblocking(true)?;
            UdpSocket::from_std(socket.into())
        };
        let socket = open(Type::DGRAM).or_else(|_| open(Type::RAW));
        Ok(Socket { socket: socket.map_err(|why| ICMP_DENIED.refuse(format!("cannot send ICMP: {why}")))?, address })
    }

    /// Sends echo requests, and returns the round-trip times of those that were answered.
    pub(crate) async fn echo(&self, count: u8, token: [u8; 16]) -> io::Result<Vec<Duration>> {
        self.socket.connect(self.address).await?;
        let (request_type, reply_type) = if self.address.is_ipv4() { (8, 0) } else { (128, 129) };
        let (mut unanswered, mut round_trips, mut received) = (vec![], vec![], [0; 128]);
        for sequence in 0..count {
            let mut request = [&[request_type, 0, 0, 0, token[0], token[1], 0, sequence], &token[..]].concat();
            // For IPv6 the kernel replaces the checksum.
            let sum = checksum(&request);
            request[2..4].copy_from_slice(&sum.to_be_bytes());
            unanswered.push(Some(Instant::now()));
            self.socket.send(&request).await?;
            let until = Instant::now() + if sequence + 1 < count { INTERVAL } else { WAIT };
            while round_trips.len() < count.into()
                && let Ok(length) = timeout_at(until, self.socket.recv(&mut received)).await
            {
                // A raw IPv4 socket also delivers the IP header, so the message is found from its end.
                let packet = &received[..length?];
                let header = packet.strip_suffix(&token).and_then(|front| front.last_chunk::<HEADER_BYTES>());
                if let Some([kind, .., sequence]) = header
                    && *kind == reply_type
                    && let Some(sent) = unanswered.get_mut(usize::from(*sequence)).and_then(Option::take)
                {
                    round_trips.push(sent.elapsed());
                }
            }
        }
        Ok(round_trips)
    }
}

/// The Internet checksum (RFC 1071) of an even number of bytes.
fn checksum(bytes: &[u8]) -> u16 {
    let add = |sum: u16, pair: &[u8; 2]| {
        let (sum, carry) = sum.overflowing_add(u16::from_be_bytes(*pair));
        sum + u16::from(carry)
    };
    !bytes.as_chunks().0.iter().fold(0, add)
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_checksum_is_that_of_rfc_1071() {
        assert_eq!(super::checksum(&[0x00, 0x01, 0xf2, 0x03, 0xf4, 0xf5, 0xf6, 0xf7]), !0xddf2);
    }
}
