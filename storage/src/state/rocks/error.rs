//! Classifies RocksDB's errors by how the node must react to them.

use crate::state::Error;
use rocksdb::ErrorKind;

pub fn classified(error: rocksdb::Error) -> Error {
    let kind = error.kind();
    let message = error.into_string();
    match kind {
        ErrorKind::Corruption => Error::Corrupt(message),
        ErrorKind::IOError
            // tidy: text because RocksDB's C interface exposes only the message, and not the error code
            if message.contains("No space left on device") || message.contains("Disk quota exceeded") =>
        {
            Error::Full(message)
        }
        _ => Error::Io(message),
    }
}
