//! Separates the result of a call from the [`FailedAt`] that a service has attached to its error.

use crate::released_text;
use wire::failed_at::FailedAt;
use wire::{Error, Format};

pub(super) fn detach<T>(answer: Result<T, Error>, service: &str, active: Format) -> (Result<T, Error>, FailedAt) {
    match answer.map_err(FailedAt::detach) {
        Ok(reply) => (Ok(reply), FailedAt::default()),
        Err((error, attached)) => {
            let failed_at = if active >= Format::V6 { attached } else { released_text::failed_at(service, &error) };
            (Err(error), failed_at)
        }
    }
}

/// Attaches `failed_at` again for a call of deployed code. The engine shows it to the code as a field of the error.
pub(super) fn for_guest(error: Error, failed_at: FailedAt, active: Format) -> Error {
    let is_shown = active >= Format::V6 && error.code < 500 && failed_at != FailedAt::default();
    FailedAt::attach(error, is_shown, |attached| *attached = failed_at)
}
