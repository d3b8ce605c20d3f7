//! The client's [`Error`], which says why a call failed and whether it ran.

use std::time::Duration;
use wire::{Outcome, Reason};

/// The error of a failed call. Use [`Error::outcome`] to decide whether it is safe to make the call again.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// A node or a service returned this error.
    #[error("{0}")]
    Answered(wire::Error),
    /// No node could be reached in time.
    #[error("cannot reach {node}: {why}")]
    Unreachable { node: String, why: String, outcome: Outcome },
    /// The peer's certificate was not issued by the cluster CA that the client trusts.
    #[error(
        "{node} is not a node of the cluster whose CA certificate was given: check the address, or get the certificate again with `commons secret ca`"
    )]
    Untrusted { node: String },
    /// The connection was lost, and no retry was left.
    #[error("the connection to {node} was lost while the call was in flight")]
    Lost { node: String, outcome: Outcome },
    /// No answer arrived before the deadline.
    #[error("no answer within {after:?}")]
    TimedOut { after: Duration, outcome: Outcome },
    /// The call ran, but its response could not be decoded.
    #[error("the reply cannot be read: {0}")]
    Unreadable(String),
    /// The call was not sent, because the request or the client's configuration is invalid. The text says why.
    #[error("{0}")]
    Unsendable(String),
}

impl Error {
    /// Returns whether the call ran.
    ///
    /// - [`Outcome::NotRun`]: it did not run and never will.
    /// - [`Outcome::Ran`]: it ran.
    /// - [`Outcome::Unknown`]: it may have run. Retry it only under the same request id (see
    ///   [`crate::Client::with_request_id`]).
    pub fn outcome(&self) -> Outcome {
        match self {
            Error::Answered(error) => error.outcome,
            Error::Unreachable { outcome, .. } | Error::Lost { outcome, .. } | Error::TimedOut { outcome, .. } => {
                *outcome
            }
            Error::Unreadable(_) => Outcome::Ran,
            Error::Unsendable(_) | Error::Untrusted { .. } => Outcome::NotRun,
        }
    }

    /// Returns whether the error has this reason. Each service defines constants for its reasons; match those rather
    /// than the error's text.
    pub fn is(&self, reason: &Reason) -> bool {
        self.answer().is_some_and(|error| error.is(reason))
    }

    /// Returns the error that a node or a service sent, or `None` if the failure arose in the client.
    pub fn answer(&self) -> Option<&wire::Error> {
        match self {
            Error::Answered(error) => Some(error),
            _ => None,
        }
    }

    /// Turns the outcome `NotRun` into `Unknown` if an earlier attempt may have run.
    pub(crate) fn after_unknown(mut self, maybe_ran: bool) -> Error {
        let outcome = match &mut self {
            Error::Answered(error) => &mut error.outcome,
            Error::Unreachable { outcome, .. } | Error::Lost { outcome, .. } | Error::TimedOut { outcome, .. } => {
                outcome
            }
            // An earlier attempt reached a trusted node, and `Untrusted` cannot carry an unknown outcome.
            Error::Untrusted { node } if maybe_ran => {
                return Error::Lost { node: std::mem::take(node), outcome: Outcome::Unknown };
            }
            Error::Untrusted { .. } | Error::Unreadable(_) | Error::Unsendable(_) => return self,
        };
        if maybe_ran && *outcome == Outcome::NotRun {
            *outcome = Outcome::Unknown;
        }
        self
    }
}
