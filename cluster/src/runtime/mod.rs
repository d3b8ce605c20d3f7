//! The runtime drives the consensus core of one node. It has three parts that exchange messages:
//!
//! - [`ReadyLoop`] runs the core, one iteration (*turn*) at a time.
//! - [`LogWriter`] makes the log batches durable.
//! - [`Applier`] applies committed entries to the rows.
//!
//! None of them owns a thread, a channel or a clock. The [`threads`] module supplies those, and the simulator steps the
//! same three parts itself.

mod applier;
mod disk;
mod driver;
mod fence;
mod fsync;
mod fsync_times;
mod handle;
mod history;
mod leadership;
mod notify;
mod open;
mod outbox;
pub mod phase;
mod ready_loop;
mod rebuild;
mod rebuild_mark;
mod receive;
mod recovery;
mod replica_cell;
mod request;
mod slow_average;
mod slow_disk;
mod snapshots;
#[cfg(test)]
mod tests;
pub mod threads;
mod writer;

pub use applier::{Applier, ApplyJob, members};
pub use disk::{DiskLevel, DiskPressure};
pub use driver::LoopDriver;
pub use fence::{Mark, mark, mark_in, marks_in, put as put_mark};
pub use fsync::{Fsync, OnFsync};
pub use fsync_times::{DiskSpeed, FsyncTimes};
pub use handle::{GroupHandle, SendRequest};
pub use history::begin_history;
pub use leadership::Leadership;
pub use open::{OpenError, Origin, RuntimeParts, join};
pub use outbox::{PeerSender, PeerSenderCell, SendSnapshot, messages, node_down};
pub use phase::Phase;
pub use ready_loop::{LoopJob, ReadyLoop};
pub use rebuild::{Survivor, rebuild};
pub use rebuild_mark::{WRITER as REBUILD_WRITER, rebuild_count};
pub use receive::{FreeSpace, ReceiveError, Receiver, SnapshotHead, SnapshotName, SnapshotSpace};
pub use recovery::{CopiedReplica, SoleReplica, SurvivingReplica, surviving_replicas};
pub use replica_cell::{ChangeListener, Changes, ReplicaCell};
pub use request::{ChangeDone, LoopRequest, TailDone, ViewsDone};
pub use slow_average::PROBATION_MAX;
pub use snapshots::SnapshotJob;
pub use writer::{LogJob, LogWriter};

use std::sync::Arc;
use wire::ids::GroupId;

/// Why a node must stop at once. If it continued, it could acknowledge writes that are not durable.
#[derive(Debug, thiserror::Error)]
pub enum Fatal {
    #[error("the log can no longer be written: {0}")]
    Log(#[from] storage::log::LogError),
    #[error("the state can no longer be written: {0}")]
    State(#[from] storage::state::Error),
    #[error("the state can no longer be read: {0}")]
    Replica(#[from] storage::replica::Error),
    #[error("a committed entry cannot be applied: {0}")]
    Entry(#[from] crate::entry::EntryError),
    #[error("cannot install a snapshot of {0}: this node has no replica of that group")]
    NoReplica(GroupId),
    #[error("cannot install a snapshot of {0}: the requested snapshot is not staged on this node")]
    NotStaged(GroupId),
    #[error(
        "{0}: the data directory is an old copy, or its disk lost writes. Start the node again, and the other nodes \
         will replace its data"
    )]
    RolledBack(crate::consensus::Damage),
    #[error("{} was deleted, moved or emptied while the node was running", .0.display())]
    Deleted(std::path::PathBuf),
    #[error("the {0} thread panicked; see its message above")]
    Panicked(&'static str),
}

/// The callback for a thread that cannot continue. It must end the process.
pub type OnFatal = Arc<dyn Fn(Fatal) + Send + Sync>;
