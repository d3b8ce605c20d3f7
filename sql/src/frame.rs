//! The encoding of messages between the node and the child: a length of four bytes in little-endian order, and a body.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use service_support_sql::{Comparisons, Query};
use std::io;

/// The node's first message.
#[derive(Serialize, Deserialize)]
pub struct Start {
    pub query: Query,
    pub comparisons: Comparisons,
    /// The most memory that SQLite may use, for the copied columns and the query together.
    pub memory_bytes: u64,
}

pub fn encode(message: &impl Serialize) -> io::Result<Vec<u8>> {
    let mut frame = vec![0; 4];
    wire::codec::encode_into(message, &mut frame).map_err(io::Error::other)?;
    let length = (frame.len() - 4) as u32;
    frame[..4].copy_from_slice(&length.to_le_bytes());
    Ok(frame)
}

/// Returns a buffer for a body of this length, which the node must not trust.
pub fn buffer(length: u32) -> io::Result<Vec<u8>> {
    match length as usize {
        length @ ..=wire::codec::DECODED_BYTES_MAX => Ok(vec![0; length]),
        _ => Err(io::Error::other("a message is too long")),
    }
}

pub fn decode<T: DeserializeOwned>(body: &[u8]) -> io::Result<T> {
    wire::codec::decode(body).map_err(io::Error::other)
}
