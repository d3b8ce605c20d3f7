//! Checks that a peer which its leader counts as caught up has everything that was committed a short while ago.

use crate::invariants::Violation;
use cluster::consensus::{CAUGHT_UP_WITHIN, GroupView, PeerState};
use std::collections::BTreeMap;
use std::time::Duration;
use wire::ids::{GroupId, Index, Term};

#[derive(Default)]
pub struct CaughtUp {
    /// For each leadership, its commit index at each tick, by the leader's clock.
    commits: BTreeMap<(GroupId, Term), Vec<(Duration, Index)>>,
}

impl CaughtUp {
    /// Checks a replica's view just after a tick.
    pub fn ticked(&mut self, view: &GroupView, clock: Duration) -> Result<(), Violation> {
        if view.peers.is_empty() {
            return Ok(());
        }
        let commits = self.commits.entry((view.group, view.term)).or_default();
        commits.push((clock, view.commit));
        // The core sees a commit only at its next tick, so that tick must be old enough.
        let mut older = commits.windows(2).rev().filter(|pair| pair[1].0 + CAUGHT_UP_WITHIN <= clock);
        let needed = older.next().map_or(Index(1), |pair| pair[0].1);
        let mut counted = view.peers.iter().filter(|peer| peer.caught_up);
        match counted.find(|peer| peer.matched < needed || !peer.active || peer.state == PeerState::Snapshot) {
            Some(peer) => Err(format!("{} counts {peer:?} as caught up, which needs entry {needed}", view.group)),
            None => Ok(()),
        }
    }
}
