//! The rows that are stored for a job.

use crate::api::{Job, Run};
use sdk::prelude::*;

pub static JOB: Row<StoredJob> = Row::new("job");
/// The latest runs, by number.
pub static RUNS: Table<i64, StoredRun> = Table::new("runs");
/// The time of a one-off job, until it has fired.
pub static ONE_OFF: Row<Time> = Row::new("one_off");
/// The job's method, headers and body. They are encrypted, because headers often carry credentials.
pub static CONTENT: Row<Bytes> = Row::new("content").large();
pub static SALTS: Row<Salts> = Row::new("salts");
pub static ACTIVE_RUN: Row<ActiveRun> = Row::new("active_run");

/// The salts from which the job's signing secrets are derived. A job without this row has the empty salt.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Salts {
    pub current: String,
    /// The salt before the last rotation, and the time until which calls are also signed with its secret.
    pub previous: Option<(String, Time)>,
}

/// The run that is calling its callback or waiting for a retry.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ActiveRun {
    pub run: i64,
    pub fire: Time,
    /// The calls made so far, including those that were repeated because a node failed.
    pub attempts: i64,
    /// The retries scheduled so far.
    pub retries: u32,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredJob {
    pub name: String,
    pub description: String,
    pub interval: String,
    pub callback: String,
    /// The time at which the job last fired or was scheduled. The time of the next run is computed from this value.
    pub since_ns: i64,
    /// The time of the next run.
    pub next_ns: Option<i64>,
    pub paused: bool,
    /// The number of failed runs since the last successful one.
    pub failures: u32,
    /// The number of runs so far, whatever their result.
    pub runs: i64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredRun {
    pub fire_ns: i64,
    pub status: Status,
    pub code: i64,
    pub latency_ms: i64,
    pub attempts: i64,
    pub error: String,
    pub missed: u32,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Status {
    #[default]
    Running,
    Done,
    Failed,
    Skipped,
    Missed,
}

impl StoredJob {
    pub fn into_api(self, id: &str) -> Job {
        let StoredJob { name, description, interval, callback, next_ns, paused, .. } = self;
        let next = next_ns.map(|next| wire::Rfc3339(next).to_string()).unwrap_or_default();
        Job { id: id.into(), name, description, interval, callback, next, paused }
    }
}

impl StoredRun {
    pub fn into_api(self) -> Run {
        let StoredRun { fire_ns, status, code, latency_ms, attempts, error, missed } = self;
        let status = match status {
            Status::Running => "running",
            Status::Done => "done",
            Status::Failed => "failed",
            Status::Skipped => "skipped",
            Status::Missed => "missed",
        };
        let (fire, missed) = (wire::Rfc3339(fire_ns), missed.into());
        Run { fire, status: status.into(), code, latency_ms, attempts, error, missed }
    }
}
