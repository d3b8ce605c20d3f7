//! The error type that callers see, over every protocol.

mod encoding;
mod failed_at;

pub use failed_at::{BadField, FailedAt};

use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::borrow::Cow;
use std::fmt;

/// Whether the call took effect. This decides what a client may do next.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// The call did not run and will not run. It is safe to retry under any request id.
    #[default]
    NotRun,
    /// The call ran. Either this error is its result, or only its reply is missing.
    Ran,
    /// It is not known yet whether the call ran. Retry it only under the same request id.
    Unknown,
}

/// Where an error comes from: the service's own rules, or the cluster that runs the service.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Source {
    #[default]
    Cluster,
    Service,
}

/// A failed call. Its JSON starts with `id`, `code`, `detail` and `status`, followed by `reason`, `outcome` and
/// `source`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Error {
    /// The endpoint as `service.endpoint` in lower case, or `v1` for errors of the API itself.
    pub id: String,
    /// The HTTP status.
    pub code: u16,
    /// A message for people, which names the field and the rule.
    pub detail: String,
    /// A stable code for programs. See [`Reason`].
    pub reason: Cow<'static, str>,
    pub outcome: Outcome,
    pub source: Source,
    /// The milliseconds after which a retry may succeed, or 0 if unknown. Over HTTP it is also sent as `Retry-After`.
    pub retry_after_ms: u32,
    /// The part of the request that was refused, if the service names one.
    pub failed_at: Option<Box<FailedAt>>,
    /// The value that the code of an endpoint or an actor has added to its refusal.
    pub data: Option<Box<Value>>,
}

impl Error {
    /// Returns the standard reason phrase of the status code.
    pub fn status(&self) -> &'static str {
        phrase(self.code)
    }

    /// Returns whether the error has this reason. Clients should use this instead of matching the text.
    pub fn is(&self, reason: &Reason) -> bool {
        self.code == reason.code && self.reason == reason.word
    }

    /// Sets the error's `id`, unless it has one already.
    pub fn at(mut self, id: &str) -> Error {
        if self.id.is_empty() {
            self.id = id.to_string();
        }
        self
    }

    /// Sets the outcome.
    pub fn with_outcome(mut self, outcome: Outcome) -> Error {
        self.outcome = outcome;
        self
    }

    /// Marks the error as coming from the cluster and not from the service's rules.
    pub fn by_cluster(mut self) -> Error {
        self.source = Source::Cluster;
        self
    }

    /// Sets the delay after which a retry may succeed.
    pub fn retry_after_ms(mut self, ms: u32) -> Error {
        self.retry_after_ms = ms;
        self
    }

    /// Lets `set` fill in [`Error::failed_at`].
    pub fn with_failed_at(mut self, set: impl FnOnce(&mut FailedAt)) -> Error {
        let mut failed_at = self.failed_at.unwrap_or_default();
        set(&mut failed_at);
        self.failed_at = (*failed_at != FailedAt::default()).then_some(failed_at);
        self
    }

    /// Sets [`Error::data`].
    pub fn with_data(mut self, data: Option<Value>) -> Error {
        self.data = data.map(Box::new);
        self
    }

    /// Removes `failed_at` and `data`, which would mislead a caller whose own request was another one.
    pub fn without_details(self) -> Error {
        Error { failed_at: None, data: None, ..self }
    }

    /// Returns the status of the code's response, if that status is why the call failed.
    pub fn failed_status(&self) -> Option<u16> {
        self.failed_at.as_ref()?.status
    }

    /// Returns whether this is a *refusal*: a final decision of the service, which is stored like a reply. Any other
    /// error may be temporary (P8).
    pub fn is_refusal(&self) -> bool {
        self.source == Source::Service && self.outcome == Outcome::Ran
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {} ({} {})", self.id, self.detail, self.code, self.status())
    }
}

impl std::error::Error for Error {}

/// The status and code of an error. Services declare their reasons as constants, which clients can match.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reason {
    pub code: u16,
    /// The machine-readable code, in snake_case. It never changes.
    pub word: &'static str,
}

macro_rules! reasons {
    ($($name:ident $code:literal),*) => {
        $(#[doc = concat!("A refusal with HTTP status ", stringify!($code), ".")]
        pub const fn $name(word: &'static str) -> Reason {
            Reason { code: $code, word }
        })*
    };
}

impl Reason {
    reasons!(bad_request 400, unauthorized 401, forbidden 403, not_found 404, conflict 409, too_large 413, unprocessable 422,
        too_many 429, internal 500, not_implemented 501, unavailable 503, timeout 504);

    /// Creates an error of the service, with the outcome `ran`. The runtime adds the endpoint's id.
    pub fn because(&self, detail: impl Into<String>) -> Error {
        Error {
            code: self.code,
            detail: detail.into(),
            reason: Cow::Borrowed(self.word),
            outcome: Outcome::Ran,
            source: Source::Service,
            ..Error::default()
        }
    }

    /// Creates an error of the cluster, with the outcome `not_run`, for a call that did not reach the service.
    pub fn refuse(&self, detail: impl Into<String>) -> Error {
        self.because(detail).by_cluster().with_outcome(Outcome::NotRun)
    }
}

/// The reasons that the cluster itself gives.
pub mod reasons {
    use super::Reason;
    /// A field has the wrong type, or the body is not a JSON object.
    pub const BAD_BODY: Reason = Reason::bad_request("bad_body");
    /// A field is outside its [limits](crate::limits), and the service declares no reason of its own for that.
    pub const BAD_FIELD: Reason = Reason::bad_request("bad_field");
    /// The request has a field that the endpoint lacks. See [`crate::fields`].
    pub const UNKNOWN_FIELD: Reason = Reason::bad_request("unknown_field");
    /// The call needs a format that becomes active only when every node of the cluster has been upgraded.
    pub const UPGRADE_PENDING: Reason = Reason::unavailable("upgrade_pending");
    /// The caller's types have another schema hash. The client should send the same call as JSON.
    pub const OTHER_SCHEMA: Reason = Reason::bad_request("other_schema");
    /// The request id is empty, too long or malformed.
    pub const BAD_REQUEST_ID: Reason = Reason::bad_request("bad_request_id");
    /// The token is missing or invalid.
    pub const UNAUTHORIZED: Reason = Reason::unauthorized("unauthorized");
    /// A web page of another origin sent the request.
    pub const FOREIGN_ORIGIN: Reason = Reason::forbidden("foreign_origin");
    /// There is no service with this name.
    pub const NO_SUCH_SERVICE: Reason = Reason::not_found("no_such_service");
    /// The service has no endpoint with this name.
    pub const NO_SUCH_ENDPOINT: Reason = Reason::not_found("no_such_endpoint");
    /// The request, or a row that it would write, is too large.
    pub const TOO_LARGE: Reason = Reason::too_large("too_large");
    /// The request id was used before with another payload (P5).
    pub const ID_REUSED: Reason = Reason::unprocessable("request_id_reused");
    /// The caller fenced this request id when asking for its outcome, so no call under it will run any more (P6).
    pub const ID_GIVEN_UP: Reason = Reason::conflict("request_id_given_up");
    /// A queue has reached its limit of items or bytes.
    pub const OVERLOADED: Reason = Reason::too_many("overloaded");
    /// Too many messages are already queued for the entity to which this call would send a message.
    pub const BACKLOG: Reason = Reason::unavailable("backlog");
    /// The service's code panicked.
    pub const PANICKED: Reason = Reason::internal("panicked");
    /// The node could not read or write its own disk.
    pub const STORAGE: Reason = Reason::internal("storage");
    /// An encrypted value was moved, is damaged, or belongs to another cluster.
    pub const CANNOT_DECRYPT: Reason = Reason::internal("cannot_decrypt");
    /// The endpoint is declared and documented, but not implemented yet.
    pub const NOT_YET: Reason = Reason::not_implemented("not_yet");
    /// The group has no leader at the moment.
    pub const NO_LEADER: Reason = Reason::unavailable("no_leader");
    /// The node can reach too few peers to know who the leader is. The rest of the cluster may be working without this
    /// node (P22).
    pub const NO_QUORUM: Reason = Reason::unavailable("no_quorum");
    /// The disk is full and the command would add data. Delete something or add a node.
    pub const DISK_FULL: Reason = Reason::unavailable("disk_full");
    /// No reachable node runs the service. See `commons start --services`.
    pub const NOT_RUN: Reason = Reason::unavailable("not_run");
    /// The node's clock differs too much from its peers' clocks for it to serve the groups that it leads (P13).
    pub const CLOCK_OFF: Reason = Reason::unavailable("clock_off");
    /// Leadership was lost while the call was in flight.
    pub const LEADER_LOST: Reason = Reason::unavailable("leader_lost");
    /// The node is stopping.
    pub const STOPPING: Reason = Reason::unavailable("stopping");
    /// The call's deadline has passed.
    pub const DEADLINE: Reason = Reason::timeout("deadline");
    /// The call ran, but the messages that it sent to other entities are still being processed. A retry returns the
    /// reply once they are done (P9).
    pub const SETTLING: Reason = Reason::timeout("settling");
}

fn phrase(code: u16) -> &'static str {
    match code {
        400 => "Bad Request",
        401 => "Unauthorized",
        403 => "Forbidden",
        404 => "Not Found",
        405 => "Method Not Allowed",
        408 => "Request Timeout",
        409 => "Conflict",
        410 => "Gone",
        412 => "Precondition Failed",
        413 => "Payload Too Large",
        415 => "Unsupported Media Type",
        416 => "Range Not Satisfiable",
        422 => "Unprocessable Entity",
        429 => "Too Many Requests",
        431 => "Request Header Fields Too Large",
        500 => "Internal Server Error",
        501 => "Not Implemented",
        502 => "Bad Gateway",
        503 => "Service Unavailable",
        504 => "Gateway Timeout",
        _ => "Error",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_has_m3os_four_fields_first_and_then_the_added_ones() {
        let error = Reason::bad_request("insufficient_credit").because("has 1, needs 2").at("wallet.debit");
        assert_eq!(
            serde_json::to_string(&error).unwrap(),
            r#"{"id":"wallet.debit","code":400,"detail":"has 1, needs 2","status":"Bad Request","reason":"insufficient_credit","outcome":"ran","source":"service","retry_after_ms":0}"#
        );
        let back: Error =
            serde_json::from_str(r#"{"id":"v1","code":404,"detail":"No such API","status":"Not Found"}"#).unwrap();
        assert_eq!((back.code, back.outcome), (404, Outcome::NotRun));
    }

    #[test]
    fn an_error_survives_the_binary_codec() {
        let error = reasons::OVERLOADED.refuse("cache is busy").at("cache.set").retry_after_ms(100);
        assert_eq!(crate::codec::decode::<Error>(&crate::codec::encode(&error).unwrap()).unwrap(), error);
        assert!(error.is(&reasons::OVERLOADED) && !error.is_refusal());
    }
}
