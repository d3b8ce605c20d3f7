//! Describes each durable write of the log to an observer, such as the metrics and traces.

use super::LogJob;
use crate::consensus::Sync as Durability;
use crate::entry::{Entry, ProposalId};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};
use storage::log::EntryKind;

/// One write to the log and the fsync that follows it.
#[derive(Clone, Debug)]
pub struct Fsync {
    pub began: Instant,
    pub took: Duration,
    /// The service entries that this fsync made durable, across all groups.
    pub proposals: Vec<ProposalId>,
    /// The total size of those entries.
    pub bytes: usize,
}

/// The observer of fsyncs, which is set once. It runs on the log thread, so it must not block.
pub type OnFsync = Arc<OnceLock<Box<dyn Fn(Fsync) + Send + Sync>>>;

impl Fsync {
    /// Starts the record for `jobs` that are about to be written. Returns `None` if they need no fsync.
    pub(super) fn begin(jobs: &[LogJob]) -> Option<Fsync> {
        jobs.iter().any(|job| job.sync == Durability::Disk).then(|| {
            let appends = jobs.iter().flat_map(|job| &job.batch.appends);
            let entries = appends.flat_map(|append| &append.entries).filter(|entry| entry.kind == EntryKind::Normal);
            Fsync {
                bytes: entries.clone().map(|entry| entry.data.len()).sum(),
                proposals: entries.filter_map(|entry| Entry::proposal_id(&entry.data)).collect(),
                began: Instant::now(),
                took: Duration::ZERO,
            }
        })
    }

    pub(super) fn end(self) -> Fsync {
        Fsync { took: self.began.elapsed(), ..self }
    }
}
