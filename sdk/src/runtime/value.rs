//! The layout of a stored row: `format(1) row-version(1) due(8, big endian, ns; 0 = never) payload`.

use crate::Result;
use bytes::{Buf, BufMut, Bytes};

const FORMAT: u8 = 1;
pub(crate) const HEADER_BYTES: usize = 10;

/// The largest payload of one row. Store anything larger as a [blob](crate::blob).
pub const ROW_BYTES_MAX: usize = (64 << 10) + 1024;
/// The largest payload in a table that is declared `.large()`. It holds any request within the default size limit.
pub const LARGE_ROW_BYTES_MAX: usize = (1 << 20) + 1024;
/// The number of rows that are read in one batch, which is about 16 MiB if each has the maximum size.
pub const PORTION: usize = 256;
/// The number of rows that are read in one batch from a `.large()` table.
pub const LARGE_PORTION: usize = 16;

/// A stored row, split into its header and payload.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Value {
    /// The version of the type that wrote the row.
    pub version: u8,
    /// When the row expires, in nanoseconds since 1970. 0 means never.
    pub due_ns: i64,
    pub payload: Bytes,
}

impl Value {
    /// Returns the bytes to store for a row.
    pub fn encode(version: u8, due_ns: i64, payload: &[u8]) -> Bytes {
        let mut out = Value::header(version, due_ns, payload.len());
        out.put_slice(payload);
        out.into()
    }

    /// Returns a row's header, with room for a payload of `payload_bytes`.
    pub(crate) fn header(version: u8, due_ns: i64, payload_bytes: usize) -> Vec<u8> {
        let mut out = Vec::with_capacity(HEADER_BYTES + payload_bytes);
        out.put_u8(FORMAT);
        out.put_u8(version);
        out.put_i64(due_ns);
        out
    }

    /// Parses a row of `table`. A header that is incomplete or has another format is a 500 error.
    pub fn decode(table: &str, mut bytes: Bytes) -> Result<Value> {
        let (header, _) = Value::split(table, &bytes)?;
        bytes.advance(HEADER_BYTES);
        Ok(Value { payload: bytes, ..header })
    }

    /// Works like [`Value::decode`], but returns the payload separately, without copying it.
    #[inline]
    pub(crate) fn split<'a>(table: &str, bytes: &'a [u8]) -> Result<(Value, &'a [u8])> {
        let Some((head, payload)) = bytes.split_first_chunk::<HEADER_BYTES>() else {
            return Err(super::broken_row(table, "it is shorter than a row's header"));
        };
        if head[0] != FORMAT {
            return Err(super::broken_row(table, format!("it has format {}; this program reads {FORMAT}", head[0])));
        }
        let due_ns = i64::from_be_bytes(head[2..].try_into().expect("eight bytes"));
        Ok((Value { version: head[1], due_ns, payload: Bytes::new() }, payload))
    }

    /// Returns whether the row has expired at `now_ns`.
    pub fn is_due(&self, now_ns: i64) -> bool {
        self.due_ns != 0 && now_ns >= self.due_ns
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_survives_encoding_and_decoding() {
        for due_ns in [0, -1, 1, i64::MIN, i64::MAX] {
            let stored = Value::encode(3, due_ns, b"payload");
            assert_eq!(stored[..2], [FORMAT, 3]);
            let value = Value { version: 3, due_ns, payload: Bytes::from_static(b"payload") };
            assert_eq!(Value::decode("t", stored).unwrap(), value);
        }
        assert_eq!(Value::decode("t", Value::encode(1, 0, b"")).unwrap().payload, Bytes::new());
    }

    #[test]
    fn a_value_is_expired_from_its_expiry_time_onwards() {
        let value = |due_ns| Value { version: 1, due_ns, payload: Bytes::new() };
        assert!(!value(0).is_due(i64::MAX), "0 = never");
        assert!(!value(5).is_due(4) && value(5).is_due(5) && value(5).is_due(i64::MAX));
    }

    #[test]
    fn a_truncated_header_or_unknown_format_gives_a_descriptive_error() {
        let error = |bytes: &'static [u8]| Value::decode("t", Bytes::from_static(bytes)).unwrap_err();
        assert!(error(&[1, 1, 0]).detail.contains("table t does not decode: it is shorter"));
        assert!(error(&[9, 1, 0, 0, 0, 0, 0, 0, 0, 0]).detail.contains("it has format 9"));
    }
}
