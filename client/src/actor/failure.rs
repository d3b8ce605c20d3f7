//! The error of an actor's method.

use serde::Serialize;
use std::fmt;

/// The longest error detail. A longer one could exceed the limit of `actor.Commit`.
const DETAIL_CHARS_MAX: usize = 1000;

/// The error with which a message fails, so that it has no effect. The operator `?` turns any error into a failure with
/// the reason `actor_failed`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Failure {
    code: u16,
    reason: String,
    detail: String,
}

impl Failure {
    /// Refuses the message. The caller gets a 400 error with this `reason`, which is a code in snake_case.
    pub fn refusal(reason: &str, detail: impl fmt::Display) -> Failure {
        Failure { code: 400, reason: reason.into(), detail: shorten(detail) }
    }

    /// Sets the HTTP status of a refusal to 400, 403, 404, 409 or 422. Any other status turns the refusal into a
    /// [`Failure::exception`].
    pub fn status(self, code: u16) -> Failure {
        match code {
            400 | 403 | 404 | 409 | 422 => Failure { code, ..self },
            _ => Failure::exception(format_args!("a refusal cannot have the status {code}")),
        }
    }

    /// Reports a fault in the actor. The caller gets the 500 error `actor_failed`.
    pub fn exception(detail: impl fmt::Display) -> Failure {
        Failure { code: 500, reason: "actor_failed".into(), detail: shorten(detail) }
    }

    pub(super) fn is_exception(&self) -> bool {
        self.code == 500
    }
}

impl<E: Into<Box<dyn std::error::Error + Send + Sync>>> From<E> for Failure {
    fn from(error: E) -> Failure {
        Failure::exception(error.into())
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.reason, self.detail)
    }
}

pub(super) fn shorten(detail: impl fmt::Display) -> String {
    detail.to_string().chars().take(DETAIL_CHARS_MAX).collect()
}
