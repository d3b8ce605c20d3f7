//! Which formats this process says it knows: its program's.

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
            .inspect(|played| tracing::warn!("{PLAYED}: this node says that it knows {played}"))
            .unwrap_or(Formats::KNOWN)
    })
}
