//! Runs a script under a virtual clock, for `commons test`.
//!
//! The script and its host take turns. The script runs until it has to wait, and then passes all its new requests in
//! one [`Pause`]. It continues when the host answers with a [`Resume`]. The host therefore decides the time and the
//! order of replies, and knows when the script has nothing to do.

use super::{HostCall, StreamCall, StreamReply};
use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};
use std::time::Duration;
use wire::Error;

/// The host's side of running a script under a virtual clock. See [`Host::lockstep`](super::Host::lockstep).
pub trait Lockstep: Send + Sync {
    fn start(&self) -> Start;
    /// Reports that the script is waiting. The future completes when the script may continue.
    fn pause(&self, pause: Pause) -> BoxFuture<'_, Resume>;
}

/// The clock and the randomness with which a script starts.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Start {
    /// The time since 1970.
    pub now: Duration,
    pub seed: [u8; 32],
}

/// What a script has done since it was started or last resumed.
#[derive(Debug, Serialize, Deserialize)]
pub struct Pause {
    /// The new requests, each with a number that identifies its reply.
    pub requests: Vec<(u32, Request)>,
    /// The time until the script's next timer, if it has one.
    pub timeout: Option<Duration>,
    /// The new log entries, which the invocation's report does not repeat.
    pub logs: Vec<(String, String)>,
}

#[derive(Debug, Serialize, Deserialize)]
pub enum Request {
    Call(HostCall),
    Stream(u32, StreamCall),
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Resume {
    /// The time since 1970.
    pub now: Duration,
    /// The reply to one request, or `None` if the timeout has passed.
    pub reply: Option<(u32, Result<StreamReply, Error>)>,
}
