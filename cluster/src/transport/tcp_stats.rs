//! Reads the kernel's counters of a TCP connection. Unlike response times, they tell a bad link from a busy peer,
//! because the peer's kernel acknowledges packets even while its process is paused.
//!
//! The query is that of `ss`, described in `sock_diag(7)`. It needs Linux, but no privilege and no unsafe code.

use super::socket::Socket;
use socket2::{Domain, Protocol, Type};
use std::io::Read;
use std::net::{IpAddr, SocketAddr};

const AF_NETLINK: i32 = 16;
const NETLINK_SOCK_DIAG: i32 = 4;
const SOCK_DIAG_BY_FAMILY: u16 = 20;
const NLM_F_REQUEST: u16 = 1;
const IPPROTO_TCP: u8 = 6;
const INET_DIAG_INFO: u16 = 2;
/// The size of `nlmsghdr` and `inet_diag_req_v2`.
const REQUEST_BYTES: u32 = 16 + 56;
/// The size of `nlmsghdr` and `inet_diag_msg`, which the response's attributes follow.
const RESPONSE_HEAD_BYTES: usize = 16 + 72;
// These are offsets of fields in `tcp_info`.
const RETRANSMITS: usize = 2;
const TOTAL_RETRANS: usize = 100;
const DATA_SEGS_OUT: usize = 156;
const DSACK_DUPS: usize = 216;

/// The counters of one connection since it was opened.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TcpStats {
    pub sent: u32,
    /// The packets that were sent again, without those that the peer then received twice.
    pub lost: u32,
    /// How often in a row the oldest unacknowledged packet has timed out.
    pub timeouts: u8,
}

/// Identifies a TCP connection of this process.
#[derive(Clone, Copy)]
pub struct TcpId {
    local: SocketAddr,
    remote: SocketAddr,
}

impl TcpId {
    pub fn of(stream: &mut dyn Socket) -> Option<TcpId> {
        let tcp = stream.tcp().filter(|_| cfg!(target_os = "linux"))?;
        Some(TcpId { local: tcp.local_addr().ok()?, remote: tcp.peer_addr().ok()? })
    }

    /// Returns `None` if the connection has ended, or the kernel does not answer such queries. It never blocks.
    pub fn stats(self) -> Option<TcpStats> {
        let protocol = Some(Protocol::from(NETLINK_SOCK_DIAG));
        let mut kernel = socket2::Socket::new(Domain::from(AF_NETLINK), Type::DGRAM, protocol).ok()?;
        kernel.set_nonblocking(true).ok()?;
        kernel.send(&self.request()).ok()?;
        let mut response = [0; 2048];
        let length = kernel.read(&mut response).ok()?;
        let info = tcp_info(&response[..length])?;
        let counter = |offset| field(info, offset).map(u32::from_ne_bytes);
        let lost = counter(TOTAL_RETRANS)?.saturating_sub(counter(DSACK_DUPS)?);
        Some(TcpStats { sent: counter(DATA_SEGS_OUT)?, lost, timeouts: *info.get(RETRANSMITS)? })
    }

    fn request(self) -> Vec<u8> {
        let address = |address: SocketAddr| match address.ip() {
            IpAddr::V4(ip) => (u128::from(ip.to_bits()) << 96).to_be_bytes(),
            IpAddr::V6(ip) => ip.octets(),
        };
        let (family, wanted) = (i32::from(Domain::for_address(self.local)) as u8, 1 << (INET_DIAG_INFO - 1));
        let (no_sequence_or_port, any_state, any_interface, no_cookie) = ([0; 8], [0xff; 4], [0; 4], [0xff; 8]);
        let fields: &[&[u8]] = &[
            &REQUEST_BYTES.to_ne_bytes(),
            &SOCK_DIAG_BY_FAMILY.to_ne_bytes(),
            &NLM_F_REQUEST.to_ne_bytes(),
            &no_sequence_or_port,
            &[family, IPPROTO_TCP, wanted, 0],
            &any_state,
            &self.local.port().to_be_bytes(),
            &self.remote.port().to_be_bytes(),
            &address(self.local),
            &address(self.remote),
            &any_interface,
            &no_cookie,
        ];
        fields.concat()
    }
}

fn tcp_info(response: &[u8]) -> Option<&[u8]> {
    let is_answer = u16::from_ne_bytes(field(response, 4)?) == SOCK_DIAG_BY_FAMILY;
    let mut attributes = response.get(RESPONSE_HEAD_BYTES..).filter(|_| is_answer)?;
    loop {
        let length = usize::from(u16::from_ne_bytes(field(attributes, 0)?));
        let body = attributes.get(4..length)?;
        if u16::from_ne_bytes(field(attributes, 2)?) == INET_DIAG_INFO {
            return Some(body);
        }
        attributes = attributes.get(length.next_multiple_of(4)..)?;
    }
}

fn field<const N: usize>(bytes: &[u8], offset: usize) -> Option<[u8; N]> {
    bytes.get(offset..)?.first_chunk().copied()
}
