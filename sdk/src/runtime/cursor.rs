//! Cursors, which tell a caller where a page ended. A cursor is opaque, never empty, and valid on every node.

use crate::{Error, Result};
use data_encoding::HEXLOWER;
use wire::error::reasons;

/// The version of the cursor format. It is the first character of every cursor, so that the format can change later.
const VERSION: char = '1';

/// Returns the cursor of the page that starts after the key `last`.
pub fn write(last: &[u8]) -> String {
    format!("{VERSION}{}", HEXLOWER.encode(last))
}

/// Returns the key in a cursor.
pub fn read(cursor: &str) -> Result<Vec<u8>> {
    let digits = cursor.strip_prefix(VERSION).ok_or_else(foreign)?;
    HEXLOWER.decode(digits.as_bytes()).map_err(|_| foreign())
}

/// Returns the error for a cursor that this listing did not produce.
pub fn foreign() -> Error {
    reasons::BAD_BODY.refuse("cursor: not one that this endpoint gave")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_key_survives_a_round_trip_through_a_cursor() {
        for key in [&b""[..], b"a", b"\0\xff", "é".as_bytes()] {
            assert_eq!(read(&write(key)).unwrap(), key);
        }
        assert_eq!(write(b""), "1");
    }

    #[test]
    fn malformed_cursors_are_rejected() {
        for cursor in ["", "2ab", "1a", "1zz", "1AB", "ab", "1é"] {
            assert!(read(cursor).unwrap_err().is(&reasons::BAD_BODY), "{cursor}");
        }
    }
}
