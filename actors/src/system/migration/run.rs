//! Takes a run through its stages: each step of the migration, then the idempotency records, and then the end.

use super::group::{self, Task};
use super::{MigrateAccountRequest, MigrateAccountResponse, declared};
use crate::call::Call;
use crate::clock::monotonic_now;
use crate::system::{System, checked_request};
use futures::{StreamExt, TryStreamExt, stream};
use sdk::Error;
use sdk::migration::Migration;
use sdk::runtime::cursor;
use serde::{Deserialize, Serialize};
use std::time::Duration;
use wire::endpoint::{decode, encode};
use wire::error::reasons;
use wire::ids::GroupId;
use wire::{Bytes, Format};

/// How many groups work at the same time.
const CONCURRENCY: usize = 8;
/// `_.MigrateAccount` begins no further round after this time.
const CALL_TIME: Duration = Duration::from_secs(1);
/// The time limit of one task in one group.
const TASK_TIMEOUT: Duration = Duration::from_secs(30);

/// One application of the migration.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Run {
    /// The only account whose rows are migrated, or `None` for the whole cluster.
    pub(super) account: Option<String>,
    /// Tells this run's marks from those of others.
    pub(super) id: String,
    /// The format in which the rows were stored.
    pub(super) from: Format,
}

/// How far a run has come.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Position {
    stage: u32,
    /// The groups that have not finished the stage, each with the key at which it continues. It is empty before the
    /// stage has begun.
    pending: Vec<(GroupId, Bytes)>,
    /// How many items the stage has visited.
    pub done: u64,
}

impl Run {
    /// Returns the run for a cluster whose format has risen from `from`.
    pub(crate) fn of_cluster(from: Format) -> Run {
        Run { account: None, id: from.to_string(), from }
    }

    /// Returns what the stage at `position` changes, or `None` if the run has ended.
    pub(crate) fn stage_name(&self, system: &System, position: &Position) -> Result<Option<&'static str>, Error> {
        Ok(self.stage(declared(system)?, position).map(|(name, _)| name))
    }

    fn stage(&self, migration: &Migration, position: &Position) -> Option<(&'static str, Task)> {
        let steps = migration.all_steps().zip(0..).map(|(step, nth)| (step.name, Task::Step(self.clone(), nth)));
        let last = [("stored replies", Task::Records(self.clone())), ("the end", Task::End(self.clone()))];
        steps.chain(last).nth(position.stage as usize)
    }

    /// Has each pending group do a bounded amount of work, and returns the number of timers that were set and paused.
    /// After an error the position is unchanged.
    pub(crate) async fn advance(&self, system: &System, position: &mut Position) -> Result<u64, Error> {
        let Some((_, task)) = self.stage(declared(system)?, position) else { return Ok(0) };
        let pending = match position.pending.is_empty() {
            true => system.cluster.data_groups().map(|group| (group, Bytes::default())).collect(),
            false => position.pending.clone(),
        };
        let task = &task;
        let work = |(group, from)| async move {
            group::run(system, group, task, from, monotonic_now() + TASK_TIMEOUT).await.map(|page| (group, page))
        };
        let pages: Vec<_> = stream::iter(pending).map(work).buffered(CONCURRENCY).try_collect().await?;
        let timers = pages.iter().map(|(_, page)| page.timers).sum();
        position.done += pages.iter().map(|(_, page)| page.visited).sum::<u64>();
        position.pending = pages.into_iter().filter_map(|(group, page)| Some((group, page.next?))).collect();
        if position.pending.is_empty() {
            *position = Position { stage: position.stage + 1, ..Position::default() };
        }
        Ok(timers)
    }
}

/// Answers `_.MigrateAccount`.
pub(crate) async fn migrate_account(system: &System, call: Call) -> Result<Vec<u8>, Error> {
    let MigrateAccountRequest { account, from, run, cursor: after } = checked_request(&call)?;
    let (from, to) = (Format(from), declared(system)?.format);
    if from >= to {
        return Err(reasons::BAD_FIELD.refuse(format!("from: must be a format before {to}")));
    }
    let run = Run { account: Some(account), id: run, from };
    let mut position: Position = match after.as_str() {
        "" => Position::default(),
        given => decode(&cursor::read(given)?).map_err(|_| cursor::foreign())?,
    };
    let (mut timers, until) = (0, monotonic_now() + CALL_TIME);
    while run.stage_name(system, &position)?.is_some() {
        if monotonic_now() >= until {
            return encode(&MigrateAccountResponse { cursor: cursor::write(&encode(&position)?), timers });
        }
        timers += run.advance(system, &mut position).await?;
    }
    encode(&MigrateAccountResponse { cursor: String::new(), timers })
}
