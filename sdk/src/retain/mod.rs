//! Extends the request ids of failed work, so that a much later attempt repeats none of its writes (P5).
//!
//! The runtime postpones the expiry of the idempotency records under the given ids. A reply can depend on rows that
//! expire with it, such as a journal, so the record's service has a [`Hook`] that extends those and names further ids.

#[doc(hidden)]
pub mod scheduler;

use crate::{Result, Service, Time, Tx};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::time::Duration;

const DAY_NS: i64 = 86_400_000_000_000;
/// The mark of [`unless_refused`]. No request id contains this character.
const UNLESS_REFUSED: char = '\0';

/// Marks a prefix under which a refusal keeps its usual retention, so that the refused write can be made later. Do not
/// mark a write whose refusal another write has followed, because that write may be its fallback.
pub fn unless_refused(prefix: &str) -> String {
    format!("{UNLESS_REFUSED}{prefix}")
}

/// Returns a prefix without the mark of [`unless_refused`].
pub fn unmarked(prefix: &str) -> &str {
    prefix.strip_prefix(UNLESS_REFUSED).unwrap_or(prefix)
}

/// The request of `_.~Retain`, which only services can call. It reaches an account and all its installations.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct RetainRequest {
    /// Every request id that starts with one of these texts is extended.
    pub prefixes: Vec<String>,
    /// Services, each with an entity of the calling account on which its hook runs.
    pub entities: Vec<(String, String)>,
    pub until: Time,
    /// Whether the cluster has changed the input of the work. A retry then gets the stored replies even if its requests
    /// differ from the first ones.
    pub has_new_input: bool,
}

impl RetainRequest {
    /// Begins a request that extends ids by at least `time`. The end is rounded up to a whole day, so that another
    /// failure on the same day has nothing to rewrite.
    pub fn lasting(now: Time, time: Duration) -> RetainRequest {
        let until = wire::Rfc3339((now.plus(time).0 / DAY_NS + 1).saturating_mul(DAY_NS));
        RetainRequest { until, ..RetainRequest::default() }
    }
}

impl wire::Request for RetainRequest {
    /// The prefixes of the request under which a record was found.
    type Response = Vec<String>;
    type Kind = wire::endpoint::kind::Handler;
    const SERVICE: &'static str = "_";
    const ENDPOINT: &'static str = "~Retain";
}

/// Why a [`Hook`] runs.
#[derive(Default)]
pub struct Retained<'a> {
    /// The command whose record is extended, and its reply. Both are empty for an entity that the request names.
    pub endpoint: &'a str,
    pub reply: &'a [u8],
    pub until: Time,
    /// See [`RetainRequest::has_new_input`].
    pub has_new_input: bool,
    /// Whether the record was found under a prefix without the mark of [`unless_refused`].
    pub keeps_refusals: bool,
}

impl Retained<'_> {
    /// Returns the reply, if the record is that of the command `R`.
    pub fn reply_of<R: wire::Request>(&self) -> Result<Option<R::Response>> {
        (self.endpoint == R::ENDPOINT).then(|| wire::endpoint::decode(self.reply)).transpose()
    }
}

/// Extends the rows of an entity that a retry needs, and returns the prefixes of further request ids to extend.
pub type Hook = fn(&mut Tx, &Retained) -> Result<Vec<String>>;

impl Service {
    /// Adds a hook, which runs for each successful command of this service whose record is extended.
    #[doc(hidden)]
    pub fn on_retain(mut self, hook: Hook) -> Service {
        self.retain_hooks.push(hook);
        self
    }

    /// Runs the service's hooks.
    #[doc(hidden)]
    pub fn retain(&self, tx: &mut Tx, retained: &Retained) -> Result<Vec<String>> {
        Ok(self.retain_hooks.iter().map(|hook| hook(tx, retained)).collect::<Result<Vec<_>>>()?.concat())
    }
}
