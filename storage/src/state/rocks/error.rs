//! Classifies RocksDB's errors by how the node must react to them.

use crate::state::Error;
use rocksdb::ErrorKind;

pub fn classified(error: rocksdb::Error) -> Error {
    let kind = error.kind();
    let words = error.into_string();
    match kind {
        ErrorKind::Corruption => Error::Corrupt(words),
        // RocksDB has an error code for this, but its C interface exposes only the message.
        ErrorKind::IOError if words.contains("No space left on device") || words.contains("Disk quota exceeded") => {
            Error::Full(words)
        }
        _ => Error::Io(words),
    }
}
