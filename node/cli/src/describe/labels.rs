//! This module formats endpoint kinds and sizes for `commons describe`.

use wire::Kind;

/// Returns the display name of an endpoint's kind.
pub fn kind(kind: Kind) -> &'static str {
    match kind {
        Kind::Command => "command",
        Kind::Query => "query",
        Kind::Gather => "gather",
        Kind::Handler => "handler",
        Kind::Stream => "stream",
        Kind::Local => "local",
    }
}

/// Formats a size, such as `1 MiB`, `64 KiB` or `1000 bytes`.
pub fn size(bytes: usize) -> String {
    match bytes {
        bytes if bytes.is_multiple_of(1 << 20) => format!("{} MiB", bytes >> 20),
        bytes if bytes.is_multiple_of(1 << 10) => format!("{} KiB", bytes >> 10),
        bytes => format!("{bytes} bytes"),
    }
}
