//! The packets of the Server List Ping. A packet is its length, a one-byte id and its fields. Lengths are VarInts, which
//! hold seven bits in each byte, lowest first.

use crate::api::NOT_MINECRAFT;
use sdk::{Error, Result};
use service_support_network::Connection;

pub const STATUS: u8 = 0;
pub const PING: u8 = 1;
const PACKET_BYTES_MAX: usize = 256 << 10;
/// The protocol version -1, which a client sends when it does not know the server's.
const ANY_VERSION: u32 = u32::MAX;
const NEXT_STATE_STATUS: u8 = 1;

/// Returns the handshake, followed by the request for the status.
pub fn status_request(host: &str, port: u16) -> Vec<u8> {
    let fields = [var_int(ANY_VERSION), sized(host.as_bytes()), port.to_be_bytes().into(), vec![NEXT_STATE_STATUS]];
    [packet(0, &fields.concat()), packet(STATUS, &[])].concat()
}

pub fn packet(id: u8, fields: &[u8]) -> Vec<u8> {
    sized(&[&[id], fields].concat())
}

/// Prefixes bytes with their length.
pub fn sized(bytes: &[u8]) -> Vec<u8> {
    [&var_int(bytes.len() as u32), bytes].concat()
}

fn var_int(mut value: u32) -> Vec<u8> {
    let mut bytes = vec![];
    while value >= 0x80 {
        bytes.push(value as u8 | 0x80);
        value >>= 7;
    }
    bytes.push(value as u8);
    bytes
}

/// Returns the bytes that follow a length prefix, or `None` if they have not all arrived.
pub fn unsized_bytes(bytes: &[u8]) -> Result<Option<&[u8]>> {
    let mut length = 0_u64;
    for (at, byte) in bytes.iter().enumerate() {
        length |= u64::from(byte & 0x7f) << (7 * at);
        if length > PACKET_BYTES_MAX as u64 || at == 4 && byte & 0x80 != 0 {
            return Err(not_minecraft("it announced a packet of more than 256 KiB"));
        }
        if byte & 0x80 == 0 {
            return Ok(bytes[at + 1..].get(..length as usize));
        }
    }
    Ok(None)
}

/// Reads the packet that answers a request, and returns its fields.
pub async fn receive(connection: &mut dyn Connection, id: u8) -> Result<Vec<u8>> {
    let mut received = vec![];
    while connection.read(&mut received).await? {
        match unsized_bytes(&received)?.map(<[u8]>::split_first) {
            Some(Some((first, fields))) if *first == id => return Ok(fields.into()),
            Some(_) => return Err(not_minecraft("it sent an unexpected packet")),
            None => {}
        }
    }
    Err(not_minecraft("it closed the connection"))
}

pub fn not_minecraft(why: &str) -> Error {
    NOT_MINECRAFT.refuse(format!("this is not a Minecraft server of version 1.7 or later: {why}"))
}
