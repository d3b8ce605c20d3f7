//! What a worker's handler gets and returns.

use super::caller::Service;
use crate::Client;
use serde::Deserialize;
use serde_json::{Value, json};
use std::fmt;
use std::time::{Duration, Instant};

/// A node passes on no more of a text than this.
const TEXT_CHARS_MAX: usize = 4000;

/// One attempt of a call. A handler can run twice, so give each write a [request id](Call::request_id).
#[derive(Clone)]
pub struct Call {
    /// The same text in every attempt. It differs between installations, endpoints and users.
    pub id: String,
    /// The end user who calls, if one is signed in.
    pub user: Option<User>,
    /// When the caller stops waiting, and the handler's future is dropped.
    pub deadline: Instant,
    pub(super) service: Service,
}

/// An end user who is signed in.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct User {
    /// The user's id.
    pub id: String,
    /// The user's address, which may be empty.
    pub email: String,
    /// Whether the user is verified.
    pub verified: bool,
    /// The address that the user has proved to own, which may be empty.
    pub proved_email: String,
}

impl Call {
    /// Returns the request id for one of the handler's writes. Each write needs a `name` of its own.
    pub fn request_id(&self, name: &str) -> String {
        format!("{}.{name}", self.id)
    }

    /// Returns a client for the installation's own services.
    pub fn inside(&self) -> Client {
        self.service.client.inside(&self.service.name)
    }

    /// Returns a client for the endpoints that the host has granted to the installation.
    pub fn host(&self) -> Client {
        self.service.client.inside(&format!("{}.host", self.service.name))
    }
}

/// The error of a handler. The operator `?` turns any error into a [`Failure::exception`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// An exception has none.
    reason: Option<String>,
    detail: String,
    retry_after: Duration,
    data: Value,
}

impl Failure {
    /// Refuses the call for one of the reasons in the endpoint's `errors`. A retry gets the same refusal.
    pub fn refusal(reason: &str, detail: impl fmt::Display) -> Failure {
        Failure { reason: Some(reason.into()), ..Failure::exception(detail) }
    }

    /// Reports a fault. The caller gets the 500 error `function_failed`, and a retry runs the handler again.
    pub fn exception(detail: impl fmt::Display) -> Failure {
        let detail = detail.to_string().chars().take(TEXT_CHARS_MAX).collect();
        Failure { reason: None, detail, retry_after: Duration::ZERO, data: json!({}) }
    }

    /// Adds a JSON object of at most 4 KiB to a refusal.
    pub fn data(self, data: Value) -> Failure {
        Failure { data, ..self }
    }

    /// Tells the caller of a refusal how long to wait.
    pub fn retry_after(self, retry_after: Duration) -> Failure {
        Failure { retry_after, ..self }
    }

    /// Returns the fields for `package.Reply`.
    pub(super) fn into_answer(self) -> Value {
        let Failure { reason, detail, retry_after, data } = self;
        let wait = u32::try_from(retry_after.as_millis()).unwrap_or(u32::MAX);
        match reason {
            Some(reason) => {
                json!({"error": {"reason": reason, "detail": detail, "retry_after_ms": wait, "data": data}})
            }
            // An empty text would count as a success.
            None if detail.is_empty() => json!({"crash": "the handler failed"}),
            None => json!({"crash": detail}),
        }
    }
}

impl<E: Into<Box<dyn std::error::Error + Send + Sync>>> From<E> for Failure {
    fn from(error: E) -> Failure {
        Failure::exception(error.into())
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.reason.as_deref().unwrap_or("function_failed"), self.detail)
    }
}
