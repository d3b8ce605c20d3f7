//! The only code of this crate that reads an error's text, because older nodes send nothing else.

use wire::Error;
use wire::error::reasons::OVERLOADED;

/// Before format 6, only this detail says that a shard has too many sessions.
pub(super) const SESSIONS_FULL: &str = "too many clients";

pub(super) fn is_sessions_full(error: &Error) -> bool {
    error.is(&OVERLOADED) && error.detail == SESSIONS_FULL
}
