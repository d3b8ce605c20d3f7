//! What the host keeps for one instance of QuickJS, and what its operations return to the script.

use super::checkpoint::Orders;
use super::exports::{Exports, Value};
use super::requests::Requests;
use super::source_map::SourceMap;
use crate::child::wasi::Core;
use guest::engine::Invocation;
use guest::http::HttpResponse;
use std::sync::Arc;

pub type State = Core<Session>;

/// The functions that the prelude exports.
#[derive(Clone, Copy)]
pub struct Entries {
    pub load: Value,
    pub start: Value,
    pub step: Value,
    pub deliver: Value,
    pub resume: Value,
    pub describe: Value,
}

/// The host's state for one instance of QuickJS.
#[derive(Default)]
pub struct Session {
    pub exports: Option<Arc<Exports>>,
    /// How many calls the instance has finished.
    pub calls: u32,
    /// The pages of its snapshot that the instance had copied before this call, if page faults are being counted.
    pub copied: Option<Vec<usize>>,
    /// This is `None` while the prelude is being evaluated.
    pub entries: Option<Entries>,
    pub invocation: Option<Invocation>,
    pub source_map: Option<Arc<SourceMap>>,
    pub has_read_env: bool,
    pub has_logged: bool,
    /// Whether the call replays a workflow.
    pub is_replay: bool,
    /// This is `None` unless the call is a replay that may have checkpoints.
    pub checkpoints: Option<Orders>,
    pub next: Next,
    pub requests: Requests,
}

/// What the prelude has asked the host to do when `step` returns.
#[derive(Default)]
pub enum Next {
    #[default]
    Continue,
    /// Wait for a reply, for at most this many milliseconds.
    Wait(Option<f64>),
    Respond(HttpResponse),
}

/// The result of the host function.
pub enum Returned {
    Nothing,
    Text(String),
    Buffer(Vec<u8>),
}

impl Session {
    /// Returns a session for the same instance, without the state of the last call.
    pub fn for_next_call(&self) -> Session {
        Session { exports: self.exports.clone(), calls: self.calls + 1, entries: self.entries, ..Session::default() }
    }
}
