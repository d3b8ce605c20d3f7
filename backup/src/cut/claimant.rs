//! Makes the [claims](crate::history) under which the archiver stores its points.

use super::claims::ENTRIES_PER_CHANGE;
use super::points::Point;
use super::{Agent, Mutant};
use crate::archive::LostWrites;
use crate::archive::layout::summary;
use crate::store::Store;
use crate::{Error, history};
use wire::ids::GroupId;

/// What one archiver knows about its claims.
#[derive(Default)]
pub(super) struct Claimant {
    /// The history that it has joined. It is `None` before format 7, and after a claim has failed.
    joined: Option<String>,
    /// The meta group's log index before the last claim. A point up to that index was taken before the claim.
    claimed_after: Option<u64>,
}

impl Claimant {
    /// Returns the id under which the log is stored.
    pub(super) async fn history(&mut self, agent: &Agent, store: &dyn Store) -> Result<String, Error> {
        if self.joined.is_none() {
            self.joined = agent.join(store).await?.map(|history| history.id);
        }
        Ok(self.joined.clone().unwrap_or_else(|| agent.first_history().id))
    }

    /// Returns whether `point` may be stored. One claim serves all the points that are waiting, so that the archive
    /// catches up quickly.
    pub(super) async fn claim(&mut self, agent: &Agent, store: &dyn Store, point: &Point) -> Result<bool, Error> {
        let is_claimed = self.precedes_claim(point) || self.claimed_after.is_some() && agent.has(Mutant::ClaimOnce);
        let Some(joined) = self.joined.take_if(|_| !is_claimed) else { return Ok(true) };
        self.claimed_after = None;
        let applied = agent.replica(GroupId::META)?.1.state().applied.0;
        let has_passed = history::claim(agent, store, &joined).await?;
        if has_passed {
            (self.joined, self.claimed_after) = (Some(joined), Some(applied));
        }
        Ok(has_passed)
    }

    fn precedes_claim(&self, point: &Point) -> bool {
        self.claimed_after.is_some_and(|index| point.groups[0].index <= index)
    }

    /// Whether the cluster has written nothing between two points, except the claim of the first.
    pub(super) fn is_idle(&self, stored: &Point, point: &Point) -> bool {
        let own = if self.precedes_claim(stored) { ENTRIES_PER_CHANGE } else { 0 };
        summary(&point.groups[1..]) == summary(&stored.groups[1..])
            && point.groups[0].index <= stored.groups[0].index + own
    }

    /// Records that `history` has writes up to `point_ns` which the cluster lacks. With claims, the cluster forks.
    pub(super) async fn record_loss(
        &mut self,
        agent: &Agent,
        store: &dyn Store,
        history: &str,
        point_ns: i64,
    ) -> Result<(), Error> {
        match self.joined {
            Some(_) => agent.leave_history(history).await.map(drop).map_err(Error::from),
            None => LostWrites::record(store, history, point_ns).await,
        }
    }
}
