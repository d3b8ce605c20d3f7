//! Decides whether a run may move to the version in use.
//!
//! A *check* replays a copy of the run's history on that version, and starts nothing. The code must ask for every row
//! that has begun, after the same result as before. A check cannot see other values, such as a changed price, so a
//! run moves only on request.

use super::children;
use super::journal::{Journal, Status, cut};
use super::replay::{self, Replayed};
use super::versions::{self, Move};
use crate::api::Loaded;
use crate::api::runs::{CHECK_MOVE, MOVE};
use sdk::prelude::*;

/// A run, and the version in use.
#[derive(Clone, Copy)]
pub struct Mover<'a> {
    pub cx: &'a Cx,
    pub entity: &'a str,
    pub in_use: &'a Loaded,
}

impl<'a> Mover<'a> {
    /// Returns the move that a message asks for, if any.
    pub async fn plan(self, journal: &Journal, method: &str) -> Result<Option<Move<'a>>> {
        let state = &journal.state;
        let is_retry = match (method, state.status) {
            ("retry" | "upgrade" | children::START, Status::Failed) => true,
            (MOVE | CHECK_MOVE, Status::Running | Status::Failed) => false,
            _ => return Ok(None),
        };
        let stays = match state.pin {
            _ if journal.is_stopped() => false,
            None => state.code == self.in_use.revision,
            Some(_) if versions::pinned(self.cx, self.in_use, state).await?.is_none() => false,
            // A run is not retried on a version that has been rolled back.
            Some(pin) if is_retry && method != "upgrade" => pin.version <= self.in_use.class.version,
            Some(pin) => pin.version == self.in_use.class.version,
        };
        if stays {
            return Ok(None);
        }
        let replayed = self.replay(journal).await?;
        let mut planned = self.judge(journal, &replayed);
        if journal.is_running() && !replayed.end.as_ref().is_some_and(|end| journal.has_cancelled(&end.step)) {
            let failure = replayed.error().map(|error| self.about(format!("would fail the run: {error}")));
            planned.objection = planned.objection.or(failure);
        }
        if is_retry && !state.doubt.is_empty() {
            planned.objection.get_or_insert_with(|| format!("{}, so a retry needs force", state.doubt));
        }
        Ok(Some(planned))
    }

    /// Returns the version with which a running run continues, and records it. The inner error says why it has none.
    pub async fn choose(self, journal: &mut Journal) -> Result<Result<Loaded, String>> {
        let Mover { cx, in_use, .. } = self;
        if let Some(own) = versions::pinned(cx, in_use, &journal.state).await? {
            return Ok(Ok(own));
        }
        let mut planned = Move::unchecked(in_use);
        if !journal.steps.is_empty() {
            let lost = "the run's version no longer exists";
            if !journal.state.changes.admits(&in_use.code.digest) {
                return Ok(Err(format!("{lost}. Retry the run to continue with the version in use")));
            }
            planned = self.judge(journal, &self.replay(journal).await?);
            if let Some(why) = planned.objection {
                return Ok(Err(format!("{lost}, and {why}. Deploy code that fits its history, and retry the run")));
            }
        }
        journal.move_to(&planned);
        Ok(Ok(in_use.clone()))
    }

    /// Replays a copy of the journal from the top.
    pub(super) async fn replay(self, journal: &Journal) -> Result<Replayed> {
        let mut copy = journal.clone();
        copy.state.checkpoint.clear();
        loop {
            let replayed = replay::run(self.cx, Some(self.in_use), self.entity, &mut copy, &mut vec![]).await?;
            if let Some(replayed) = replayed {
                return Ok(replayed);
            }
        }
    }

    pub(super) fn judge(self, journal: &Journal, replayed: &Replayed) -> Move<'a> {
        let mut planned = Move::unchecked(self.in_use);
        planned.differences = journal.differences_of(replayed);
        let difference = match &planned.differences {
            Some(found) => journal.first_difference(found),
            None => Some("cannot replay the run".into()),
        };
        let ending = replayed.error().map(|error| format!(". It ends with this error: {error}")).unwrap_or_default();
        planned.objection = difference.map(|what| self.about(what + &ending));
        planned
    }

    pub(super) fn about(self, what: String) -> String {
        cut(format!("version {} {what}", self.in_use.class.version))
    }
}
