//! The invariants and client guarantees that the cluster world checks.

use crate::invariants::{EntryId, EqualReplicas, History, Ids, OneLeaderATerm, Violation};
use crate::oracle::ReadsNeverGoBack;
use cluster::consensus::ReplicaSeed;
use cluster::group::Settled;
use storage::log::Entry;
use storage::replica::StateHash;
use wire::ids::Index;

#[derive(Default)]
pub struct Checkers {
    pub leaders: OneLeaderATerm,
    pub history: History,
    pub hashes: EqualReplicas<StateHash>,
    pub ids: Ids,
    pub reads: ReadsNeverGoBack,
}

impl Checkers {
    /// Restarts a rebuilt group's history at `seed`, from a surviving replica that had applied up to `applied` and held
    /// `tail`.
    pub fn rebuilt(&mut self, seed: &ReplicaSeed, applied: Index, tail: &[Entry]) -> Result<(), Violation> {
        if self.history.rebuilt(seed, applied, tail)? {
            self.hashes.forget(seed.group);
            self.reads.forget(seed.group);
        }
        Ok(())
    }

    /// Records the outcome that an entry's proposer received.
    pub fn settled(&mut self, id: &EntryId, how: Settled) -> Result<(), Violation> {
        match how {
            Settled::Applied => self.reads.shown(id.0, self.history.ledger.acknowledged(id)?),
            Settled::NotRun => self.history.ledger.not_run(id.clone())?,
            Settled::Unknown => {}
        }
        Ok(())
    }
}
