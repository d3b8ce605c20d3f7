//! What a replica that was opened from a copy of a data directory has learned about its group (P44).

use super::mutants::Mutant;
use super::seed::Conf;
use super::settings::Settings;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use wire::ids::{Index, ReplicaId, Term};

/// The term and index of a log's last entry. An election prefers the greater one.
pub(super) type LogEnd = (Term, Index);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stage {
    /// Not every member has answered. The replica only asks and answers.
    Asking,
    /// The replica follows a leader. It does not campaign, and votes only for a log that is as new as every answer.
    CatchingUp,
    /// Its log is that new, so it is an ordinary replica. The `Ready` with this number is not on disk yet.
    Syncing(u64),
    /// It may restart as an ordinary replica.
    Saved,
}

/// What a replica from a copy has learned about its group.
pub(super) struct Copied {
    pub(super) stage: Stage,
    /// The oldest log end that each peer has reported. A later report may be older, if a crash took unsynced entries.
    pub(super) ends: BTreeMap<ReplicaId, LogEnd>,
    /// The highest term that any peer has reported.
    pub(super) term: u64,
    /// The newest membership that is known, and the log index at which it was in force.
    pub(super) conf: Conf,
    conf_index: u64,
    /// The peers that have sent anything. They are asked too, because all members that the copy knows may be gone.
    pub(super) senders: BTreeSet<ReplicaId>,
    pub(super) has_met_original: bool,
    pub(super) ticks: usize,
}

/// The state of a replica from a copy. Nodes exchange it in surveys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopyView {
    /// The members that have not answered yet.
    pub waits_for: Vec<ReplicaId>,
    /// It votes only for a log that ends here or later.
    pub needs: (Term, Index),
    /// Whether it has caught up, and has all of that on disk.
    pub is_saved: bool,
    /// Whether a member has answered that is no copy, or that has met one. If not, the whole group was copied.
    pub has_met_original: bool,
}

impl Copied {
    pub(super) fn new() -> Copied {
        Copied {
            stage: Stage::Asking,
            ends: BTreeMap::new(),
            term: 0,
            conf: Conf::default(),
            conf_index: 0,
            senders: BTreeSet::new(),
            has_met_original: false,
            ticks: 0,
        }
    }

    /// Whether the replica must not be treated as an ordinary one yet.
    pub(super) fn is_behind(&self) -> bool {
        matches!(self.stage, Stage::Asking | Stage::CatchingUp)
    }

    pub(super) fn is_asking(&self) -> bool {
        self.stage == Stage::Asking
    }

    /// Returns the other members. Learners count, because one may have been promoted without the others knowing.
    pub(super) fn members(&self, me: ReplicaId, settings: &Settings) -> BTreeSet<ReplicaId> {
        let learners = self.conf.learners.iter().filter(|_| !settings.mutants.has(Mutant::CopySkipsLearners));
        let all = self.conf.voters.iter().chain(&self.conf.voters_outgoing).chain(learners);
        all.copied().filter(|member| *member != me).collect()
    }

    pub(super) fn silent_members(&self, me: ReplicaId, settings: &Settings) -> Vec<ReplicaId> {
        self.members(me, settings).into_iter().filter(|member| !self.ends.contains_key(member)).collect()
    }

    pub(super) fn needed_end(&self, me: ReplicaId, settings: &Settings) -> LogEnd {
        let members = self.members(me, settings);
        members.iter().filter_map(|member| self.ends.get(member)).max().copied().unwrap_or_default()
    }

    pub(super) fn learn_members(&mut self, conf: Conf, index: u64) {
        if self.is_asking() && index > self.conf_index {
            (self.conf, self.conf_index) = (conf, index);
        }
    }

    pub(super) fn view(&self, me: ReplicaId, settings: &Settings) -> CopyView {
        CopyView {
            waits_for: self.silent_members(me, settings),
            needs: self.needed_end(me, settings),
            is_saved: self.stage == Stage::Saved,
            has_met_original: self.has_met_original,
        }
    }
}
