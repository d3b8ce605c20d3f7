//! The range of formats that this process announces to its cluster, which is the range that its binary knows.

use std::sync::OnceLock;
use wire::Formats;

/// An environment variable for upgrade tests and scratch nodes. It makes this binary imitate another release by
/// overriding the range of formats that it knows, with a value such as `2-3`.
pub const PLAYED: &str = "COMMONS_FORMATS";

/// Returns the formats that this process supports. It announces them to peers and to the meta group, and checks that
/// its data directory has one of them.
pub fn known() -> Formats {
    static KNOWN: OnceLock<Formats> = OnceLock::new();
    *KNOWN.get_or_init(|| {
        let played = std::env::var(PLAYED).ok().and_then(|said| said.parse().ok());
        played
            .inspect(|played| tracing::warn!("{PLAYED} is set, so this node announces {played}"))
            .unwrap_or(Formats::KNOWN)
    })
}
