//! What a replica remembers about operations that take several turns. The modules `failover`, `shrink` and `install`
//! carry them out.

use super::input::{BatchId, Change, Generation, Ticket};
use std::time::Duration;
use storage::log::Start;
use wire::ids::ReplicaId;

/// The state of a replica's early campaigns, which are elections that do not wait for the election timeout.
#[derive(Default)]
pub(super) struct Failover {
    pub(super) next: Option<NextCampaign>,
    /// The number of early campaigns since the replica last had a leader.
    pub(super) campaigns: u32,
}

pub(super) struct NextCampaign {
    /// The campaign is cancelled if the replica leaves this term, because an election is then in progress.
    pub(super) term: u64,
    pub(super) ticks_left: usize,
    /// The number of ticks that it takes for every voter to campaign once.
    pub(super) round_ticks: usize,
}

/// A change that waits until a quorum of the remaining voters has responded.
pub(super) struct Shrink {
    pub ticket: Ticket,
    pub(super) change: Change,
    pub(super) leaver: ReplicaId,
    /// The index of the empty entry.
    pub(super) index: u64,
    pub(super) until: Duration,
}

/// A snapshot that raft-rs has accepted and whose log reset is not durable yet.
pub(super) struct Install {
    pub(super) start: Start,
    pub(super) generation: Generation,
    pub(super) phase: InstallPhase,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum InstallPhase {
    /// The driver is making the generation live. All writes of this group are held.
    Flipping,
    /// The log reset is being written in this log batch.
    Resetting(BatchId),
}

impl Install {
    pub(super) fn holds_writes(&self) -> bool {
        self.phase == InstallPhase::Flipping
    }
}
