//! Which failures of steps and triggers are worth another attempt.

use crate::reasons::UNSAFE_RETRY;
use sdk::Error;
use wire::Outcome;
use wire::error::reasons::ID_REUSED;

/// Returns whether a status says that the request itself was refused, which the end of an outage would not change.
pub fn is_refusal(status: u16) -> bool {
    (400..500).contains(&status) && ![408, 429].contains(&status)
}

/// Returns whether the journal has stopped an attempt, and would stop a later one after the same requests.
pub fn is_final(error: &Error) -> bool {
    (error.is(&ID_REUSED) || error.is(&UNSAFE_RETRY)) && error.outcome == Outcome::Unknown
}
