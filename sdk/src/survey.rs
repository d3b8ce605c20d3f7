//! The survey, in which a node counts the failed and waiting work of users' code, for its metrics and the doctor.
//!
//! The survey reads stored rows in the background. It costs a command nothing, and a restart loses no count.

use crate::{Endpoint, Request, Result, Service, Time, View};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A table's name, and the function that examines each entity with rows in that table.
pub type Probe = (&'static str, fn(&View) -> Result<Option<Observation>>);

/// What is counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Measure {
    FailedRuns,
    ActorDeadLetters,
    GroupDeadLetters,
    /// The events that were recently moved to a topic whose name ends in `.dead`.
    DeadEvents,
    /// The events that wait for a function or a workflow.
    TriggerBacklog,
    /// The tables that an interrupted migration keeps closed to writes.
    ClosedTables,
    /// The events that were deleted before a trigger or a configured group had handled them.
    LostEvents,
    /// The runs with a step that keeps failing and is still retried.
    RetryingRuns,
    /// The triggers that keep waking themselves.
    LoopingTriggers,
    /// The allowances that an account has used up.
    UsedAllowances,
    /// The installations with an endpoint for which no worker is connected.
    MissingWorkers,
    /// The records that lack a vector because the model has failed or has refused their text.
    MissingVectors,
    /// The runs that a migration has stopped until their owner retries or cancels them.
    StoppedRuns,
}

/// A number of items.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Tally {
    /// How many items there are.
    pub count: u64,
    /// When the latest item failed or, in a backlog, when the oldest one arrived.
    pub time: Time,
}

/// Where the tally of an observation comes from.
pub enum Source {
    Counted(Tally),
    /// The reply to this encoded query.
    Query(Box<Endpoint>, Vec<u8>),
    /// The replies of this endpoint in some of the account's installations, each given by its id, its name and a request.
    Installations(Box<Endpoint>, Vec<(String, String, Vec<u8>)>),
}

/// What the survey has found in one entity.
pub struct Observation {
    pub measure: Measure,
    /// Names the entity for an operator, as in `the function "resize"`.
    pub subject: String,
    pub source: Source,
}

impl Measure {
    /// Reports items that the entity holds.
    pub fn counted(self, subject: String, count: u64, time: Time) -> Observation {
        Observation { measure: self, subject, source: Source::Counted(Tally { count, time }) }
    }

    /// Reports items that another entity of the account holds, and which `query` counts.
    pub fn queried<R: Request<Response = Tally>>(self, subject: String, query: &R) -> Result<Observation> {
        let source = Source::Query(Box::new(Endpoint::of::<R>()), wire::endpoint::encode(query)?);
        Ok(Observation { measure: self, subject, source })
    }
}

impl Service {
    /// Has the survey run `examine` on every entity that has rows in `table`.
    #[doc(hidden)]
    pub fn surveyed(mut self, table: &'static str, examine: fn(&View) -> Result<Option<Observation>>) -> Service {
        assert!(self.tables().iter().any(|declared| declared.name == table), "declare table {table} first");
        self.probes.push((table, examine));
        self
    }

    #[doc(hidden)]
    pub fn probes(&self) -> &[Probe] {
        &self.probes
    }
}
