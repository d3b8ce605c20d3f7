//! The mutants of the node world. Each removes one rule, and the checkers must detect that. The shard's mutants need
//! the feature `mutants`. The rest are implemented in this world, so production code does not contain them.

use super::queues::ShardId;
use cluster::consensus::EntryPayload;
use cluster::entry::{Entry, Fence};
use cluster::group::{Done, Group, ReadDone, Settled};
use cluster::runtime::ApplyJob;
use std::collections::BTreeMap;
use std::sync::Arc;
use storage::replica::ReplicaStore;
use wire::ids::{GroupId, Term};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutant {
    /// A caller gets its reply as soon as the proposal is submitted (P3).
    ReplyBeforeApplied,
    /// Entries are applied even if they come from an outdated view (P1).
    NoFence,
    /// Batches are reported as synced before they are written (P18).
    AckBeforeSync,
    /// The log is purged up to the applied index instead of the flushed index (P18).
    PurgeToApplied,
    /// The group uses the machine's wall clock as its time (P13).
    WallClock,
    /// A mutant that needs the feature `mutants`: see [`actors::mutants::Mutant`].
    Shard(actors::mutants::Mutant),
}

impl Mutant {
    pub fn of_shards(mutant: Option<Mutant>) -> actors::mutants::Mutants {
        match mutant {
            Some(Mutant::Shard(mutant)) => actors::mutants::Mutants::default().with(mutant),
            _ => actors::mutants::Mutants::default(),
        }
    }

    pub fn of_core(mutant: Option<Mutant>) -> cluster::consensus::Mutants {
        match mutant {
            Some(Mutant::PurgeToApplied) => {
                cluster::consensus::Mutants::default().with(cluster::consensus::Mutant::PurgeToApplied)
            }
            _ => cluster::consensus::Mutants::default(),
        }
    }
}

/// Implements [`Mutant::ReplyBeforeApplied`].
pub struct EarlyReplyGroup(pub Arc<dyn Group>);

impl Group for EarlyReplyGroup {
    fn id(&self) -> GroupId {
        self.0.id()
    }

    fn leading(&self) -> Option<Term> {
        self.0.leading()
    }

    fn leader(&self) -> Option<wire::ids::ReplicaId> {
        self.0.leader()
    }

    fn sole(&self) -> Option<Term> {
        self.0.sole()
    }

    fn propose(&self, term: Term, entry: Entry, done: Done) {
        if entry.fence.n == 0 || self.0.leading() != Some(term) {
            return self.0.propose(term, entry, done);
        }
        self.0.propose(term, entry, Box::new(|_| {}));
        done(Settled::Applied);
    }

    fn read(&self, done: ReadDone) {
        self.0.read(done);
    }
}

/// Implements [`Mutant::NoFence`]. It rewrites each entry's fence to match the current view before the applier sees the
/// entry.
#[derive(Default)]
pub struct Unfence {
    marks: BTreeMap<ShardId, (u64, u64)>,
}

impl Unfence {
    pub fn rewrite(&mut self, stores: &BTreeMap<GroupId, ReplicaStore>, job: &mut ApplyJob) {
        let ApplyJob::Entries { group, entries } = job else { return };
        for (committed, _) in entries {
            let EntryPayload::Entry(bytes) = &committed.what else { continue };
            let Ok(mut entry) = Entry::decode(bytes.clone()) else { continue };
            let shard = (static_service_name(&entry.fence.writer), *group);
            let stored = || cluster::runtime::mark(&stores[group], &entry.fence.writer).ok().flatten();
            let mark = self.marks.get(&shard).copied().or_else(|| stored().map(|mark| (mark.epoch, mark.n)));
            if entry.fence.n == 0 {
                self.marks.insert(shard, (entry.fence.epoch, 0));
                continue;
            }
            let Some((epoch, n)) = mark else { continue };
            entry.fence = Fence { epoch, n: n + 1, ..entry.fence };
            self.marks.insert(shard, (epoch, n + 1));
            committed.what = EntryPayload::Entry(entry.encode());
        }
    }
}

/// Returns a service's name as a static string, by looking it up among the few known names.
fn static_service_name(writer: &str) -> &'static str {
    super::queues::SERVICES.iter().copied().find(|name| *name == writer).unwrap_or("other")
}
