//! The errors and warnings that explain why a retry differs from an earlier attempt.

use super::{Effects, History, Stop};
use crate::journal::entry::Write;
use crate::reasons::{FAILED, unsafe_retry};
use sdk::Error;
use wire::Outcome;
use wire::error::reasons::{ID_REUSED, SETTLING};

/// The most writes that an error message lists.
const NAMED_MAX: usize = 50;

impl Effects {
    /// Returns the error for a write that differs from that of an earlier attempt.
    pub(crate) fn conflict(&self, write: &Write) -> Error {
        let name = write.name();
        let detail = format!("an earlier attempt under this request id made the call {name} with a different body");
        let remedy = match write.key.is_empty() {
            true => "If it is meant to differ, give it a key or use retry: \"afresh\"",
            false => "A call with a key must have the same body in every attempt",
        };
        let state = &mut *self.lock();
        state.conflict.get_or_insert(name);
        state.is_misled = true;
        ID_REUSED.refuse(format!("{detail}. {remedy}")).with_outcome(Outcome::Unknown)
    }

    /// Returns the explanation of the pass's first conflict, if it had one.
    pub(crate) fn take_conflict(&self) -> Option<String> {
        let name = self.lock().conflict.take()?;
        Some(format!("the call {name} was refused, because an earlier attempt made it differently. {}", self.named()))
    }

    /// Warns if a successful pass has left writes of an earlier attempt in place, such as a refund.
    pub(crate) fn warn_of_skipped_writes(&self) {
        let names: Vec<String> = self.lock().pass.skipped().take(NAMED_MAX).map(Write::name).collect();
        if !names.is_empty() {
            self.warn(format!("an earlier attempt also made these calls, which are not undone: {}", names.join(", ")));
        }
    }

    pub(crate) fn error_of(&self, stop: Stop) -> Error {
        let history = self.lock().history;
        let error = match stop {
            Stop::Diverged if history == History::Finished => {
                let detail = "a call under this request id has run, and its response was not stored";
                return ID_REUSED.refuse(detail).with_outcome(Outcome::Ran);
            }
            Stop::Blocked(error) => return error,
            Stop::Outdated => FAILED.because("a release has changed the form of records that an earlier attempt has read"),
            Stop::Overtaken => SETTLING.refuse("another attempt under this request id is running: retry to get its response"),
            Stop::Diverged if history == History::OtherCaller => ID_REUSED.refuse(
                "a call under this request id has begun with another body or other headers: repeat that request to finish it",
            ),
            Stop::Diverged => self.error_of_bypass().unwrap_or_else(|| self.error_of_divergence()),
        };
        error.with_outcome(Outcome::Unknown)
    }

    fn error_of_divergence(&self) -> Error {
        if self.is_misled() {
            self.note_stuck();
        }
        FAILED.because(self.take_conflict().unwrap_or_else(|| {
            let why = "on what it reads now, the code does not repeat the calls of an earlier attempt";
            format!("{why} under this request id. {}", self.named())
        }))
    }

    fn named(&self) -> String {
        let writes = self.writes();
        let (named, rest) = writes.split_at(writes.len().min(NAMED_MAX));
        let more = if rest.is_empty() { String::new() } else { format!(" and {} more", rest.len()) };
        format!("Calls that may have taken effect: {}{more}", named.join(", "))
    }
}

pub(crate) fn has_run() -> Error {
    let detail = "a call under this request id has run with another body or other headers, so its response is withheld";
    ID_REUSED.refuse(detail).with_outcome(Outcome::Ran)
}

pub(crate) fn unrecorded_success() -> Error {
    let detail = "a repeated fetch has succeeded, but the writes after it differ from those of an earlier attempt, and \
                  were not made. If a write depends on the response, give it a key such as \
                  `{ key: String(response.status) }`, or use retry: \"afresh\"";
    ID_REUSED.refuse(detail).with_outcome(Outcome::Unknown)
}

pub(super) fn not_sent(error: Error) -> Error {
    let detail = format!("the call was not sent, because its journal could not be stored: {}", error.detail);
    Error { detail, ..error.by_cluster().with_outcome(Outcome::NotRun) }
}

pub(crate) fn not_stored(error: Error) -> Error {
    let detail = format!("the code ran, but its response could not be stored for retries: {}", error.detail);
    Error { id: String::new(), detail, outcome: Outcome::Unknown, ..error }
}

pub(crate) fn outdated_reads(cause: &Error) -> Error {
    unsafe_retry(format!(
        "a release has changed the form of records that an earlier attempt has read, so they were read again: {}. \
         Retry it afresh, or begin again under a new id",
        cause.detail
    ))
}

pub(crate) fn no_longer_valid(write: &Write, refusal: &Error) -> Error {
    unsafe_retry(format!(
        "the call {} may have taken effect before the upgrade, and its request is refused as not valid: {}. Check what \
         the earlier attempt has done, and begin again under a new id",
        write.name(),
        refusal.detail
    ))
}
