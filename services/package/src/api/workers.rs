//! The requests and responses with which workers serve the endpoints of an installation.

use super::{NAME, WORD};
use guest::http::BODY_BYTES_MAX;
use wire::limits::Bound;
use wire::{JsonObject, Reason, api_types};

/// The ticket is not one that `Serve` has sent.
pub const BAD_TICKET: Reason = Reason::bad_request("bad_ticket");
/// The answer does not fit the endpoint's declaration.
pub const BAD_REPLY: Reason = Reason::bad_request("bad_reply");
/// No worker for the endpoint has been free in time. The request will never run.
pub const NO_WORKER: Reason = Reason::unavailable("no_worker");
/// The worker's stream has broken, or its node does not answer.
pub const WORKER_LOST: Reason = Reason::unavailable("worker_lost");

/// The status of a worker that gets calls.
#[doc(hidden)]
pub const READY: &str = "ready";

const ENDPOINTS: Bound = Bound::items(1, 100).each(&WORD);
const ANY_ENDPOINTS: Bound = Bound::items(0, 100).each(&WORD);
const CONCURRENCY: Bound = Bound::range(0, 1024);
const TICKET: Bound = Bound::bytes(1, 128).missing(BAD_TICKET, "missing ticket");
const BODY: Bound = Bound::bytes(0, BODY_BYTES_MAX);
const WAIT: Bound = Bound::range(0, u32::MAX as i64);

api_types! {
    /// Registers a worker, and streams the calls that it is to answer with `Reply`.
    ///
    /// It needs the scope `NAME:serve`.
    pub struct ServeRequest {
        /// The installation's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The endpoints that the worker handles. They need not have been pushed yet.
        #[schemars(transform = ENDPOINTS.on())]
        pub endpoints: Vec<String>,
        /// The most calls that it handles at once. The default is 1.
        #[schemars(transform = CONCURRENCY.on())]
        pub concurrency: u32,
        /// A text by which you recognise the worker in `Workers`.
        #[schemars(transform = WORD.on())]
        pub label: String,
    }

    /// A call for the worker, or a heartbeat. The first item is always a heartbeat.
    pub struct ServeResponse {
        /// What `Reply` needs to answer this call. The ticket of a heartbeat serves only to drain the worker.
        pub ticket: String,
        /// The same text in every attempt of the call. Start the request id of each write with it.
        pub id: String,
        /// The endpoint's name. It is empty in a heartbeat.
        pub endpoint: String,
        /// The valid request, with its defaults.
        pub request: JsonObject,
        /// The end user who calls, if one is signed in.
        pub user: Option<JsonObject>,
        /// The time that is left for the answer, in milliseconds.
        pub time_ms: u32,
    }

    /// Answers a call that `Serve` has sent, or drains its worker.
    ///
    /// It needs the scope `NAME:serve`, and can be repeated through any node.
    pub struct ReplyRequest {
        /// The item's ticket.
        #[schemars(transform = TICKET.on())]
        pub ticket: String,
        /// The endpoint's reply.
        #[schemars(transform = BODY.on())]
        pub response: JsonObject,
        /// A refusal, in place of `response`.
        pub error: Option<WorkerRefusal>,
        /// Why the handler has failed, in place of `response`.
        #[schemars(transform = BODY.on())]
        pub crash: String,
        /// Whether to send the worker no further calls. Its stream ends once it has answered the others.
        pub drain: bool,
    }

    /// A refusal for a reason that the endpoint declares.
    pub struct WorkerRefusal {
        /// One of the endpoint's `errors`.
        #[schemars(transform = WORD.on())]
        pub reason: String,
        /// The text for the caller, who gets its first 1,000 characters.
        #[schemars(transform = BODY.on())]
        pub detail: String,
        /// How long the caller should wait before it calls again.
        #[schemars(transform = WAIT.on())]
        pub retry_after_ms: u32,
        /// Data for the caller. It is left out if it has more than 4,096 bytes.
        #[schemars(transform = BODY.on())]
        pub data: JsonObject,
    }

    /// What has become of the answer.
    pub struct ReplyResponse {
        /// It is false if the call already had an answer, its time was up, or the stream had ended.
        pub accepted: bool,
    }

    /// Lists the workers that are connected to an installation.
    pub struct WorkersRequest {
        /// The installation's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
    }

    /// The connected workers.
    pub struct WorkersResponse {
        /// The workers of all nodes that have answered, ordered by label.
        pub workers: Vec<Worker>,
    }

    /// Counts the endpoints for which no worker is ready.
    ///
    /// The survey makes this call in the installation's account.
    pub struct CountUnservedRequest {
        /// The installation's endpoints.
        #[schemars(transform = ANY_ENDPOINTS.on())]
        pub endpoints: Vec<String>,
    }

    /// One open stream of `Serve`.
    pub struct Worker {
        /// Its label.
        pub label: String,
        /// The id of the node to which it is connected.
        pub node: u64,
        /// The endpoints that it handles.
        pub endpoints: Vec<String>,
        /// The most calls that it handles at once.
        pub concurrency: u32,
        /// How many calls it has not yet answered.
        pub calls: u32,
        /// `ready`, `draining`, or `overdue` if it has answered nothing since it let a deadline pass.
        pub status: String,
    }
}

impl ReplyRequest {
    /// Returns the name of the installation that the ticket belongs to.
    #[doc(hidden)]
    pub fn installation(&self) -> Result<&str, wire::Error> {
        self.ticket.split_once('.').map(|(name, _)| name).ok_or_else(bad_ticket)
    }
}

pub(crate) fn bad_ticket() -> wire::Error {
    BAD_TICKET.because("ticket: pass the ticket of an item of Serve, unchanged")
}
