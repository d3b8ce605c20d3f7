//! The range of formats that this process announces to its cluster, which is the range that its binary knows.

use std::sync::OnceLock;
use wire::Formats;

/// A variable for upgrade tests only. It imitates the binary of another release by overriding the known formats, as in
/// `2-3`.
const PLAYED: &str = "COMMONS_FORMATS";

/// Returns the formats that this process announces to peers and to the meta group, and checks its data directory
/// against.
pub fn known() -> Formats {
    static KNOWN: OnceLock<Formats> = OnceLock::new();
    *KNOWN.get_or_init(|| {
        let played = std::env::var(PLAYED).ok().and_then(|said| said.parse().ok());
        played
            .inspect(|played| tracing::warn!("{PLAYED} is set, so this node announces {played}"))
            .unwrap_or(Formats::KNOWN)
    })
}
