//! The invariants and client guarantees that the cluster world checks.

use crate::invariants::{EntryId, EqualReplicas, History, Ids, OneLeaderATerm, Violation};
use crate::oracle::ReadsNeverGoBack;
use cluster::group::Settled;
use storage::replica::StateHash;

#[derive(Default)]
pub struct Checkers {
    pub leaders: OneLeaderATerm,
    pub history: History,
    pub hashes: EqualReplicas<StateHash>,
    pub ids: Ids,
    pub reads: ReadsNeverGoBack,
}

impl Checkers {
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
