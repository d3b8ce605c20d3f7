//! What is kept of a job.

use super::api::{Job, Run};
use sdk::prelude::*;

pub static JOB: Row<Kept> = Row::new("job");
/// By number, the newest last.
pub static RUNS: Table<i64, KeptRun> = Table::new("runs");

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Kept {
    pub name: String,
    pub description: String,
    pub interval: String,
    pub callback: String,
    /// When it was due last, or scheduled: the next time is counted from there.
    pub since_ns: i64,
    /// When it is due next.
    pub next_ns: Option<i64>,
    pub paused: bool,
    /// Runs that failed since one went well.
    pub failures: u32,
    /// Runs so far, of whatever end.
    pub runs: i64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeptRun {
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

impl Kept {
    pub fn shown(self, id: &str) -> Job {
        let Kept { name, description, interval, callback, next_ns, paused, .. } = self;
        let next = next_ns.map(|next| wire::Rfc3339(next).to_string()).unwrap_or_default();
        Job { id: id.into(), name, description, interval, callback, next, paused }
    }
}

impl KeptRun {
    pub fn shown(self) -> Run {
        let KeptRun { fire_ns, status, code, latency_ms, attempts, error, missed } = self;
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
