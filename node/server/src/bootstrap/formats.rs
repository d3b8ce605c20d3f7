//! The range of formats that this process announces to its cluster, which is the range that its binary knows.

use std::sync::OnceLock;
use wire::Formats;

/// For tests of upgrades only: a program of another release is played by saying that it knows these (`2-3`).
const PLAYED: &str = "COMMONS_FORMATS";

/// What it says to others, to meta, and holds its folder against.
pub fn known() -> Formats {
    static KNOWN: OnceLock<Formats> = OnceLock::new();
    *KNOWN.get_or_init(|| {
        let played = std::env::var(PLAYED).ok().and_then(|said| said.parse().ok());
        played
            .inspect(|played| tracing::warn!("{PLAYED} is set, so this node announces {played}"))
            .unwrap_or(Formats::KNOWN)
    })
}
