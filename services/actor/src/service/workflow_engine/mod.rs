//! The workflow engine: the built-in class whose actors are the runs of workflows (P38). The `workflow` service is its
//! public interface. The engine is part of `actor` because a run's journal and inbox change in one command.
//!
//! A run's state and rows are its [`journal`]. A [`turn`] records the waiting messages in the journal, and then
//! *replays* the user's function: the script runs from the top with the recorded results, has no effect, and says which
//! steps it now waits for. The commit starts a job for each new *attempt* of a [`step`]. That job replays the function
//! as far as its step, runs the step, posts a report, and usually runs the turn that handles it. Sleeps, timeouts,
//! back-off and expiry share one timer.
//!
//! Two caches keep the cost of a step from growing with the run. The node keeps the journal between turns, and the
//! engine keeps *checkpoints* of the script, from which a replay continues. Either may be lost at any time.
//!
//! The class is Rust and not part of the script, so a script that crashes can fail its run but cannot lose a message.

mod backoff;
mod cache;
mod cancel;
mod child_messages;
mod children;
mod cleanup;
mod closed_tables;
mod code_changes;
pub(super) mod concurrency;
mod decisions;
mod differences;
mod ending;
pub mod journal;
pub mod messages;
mod moves;
pub(super) mod protection;
mod replay;
pub mod restored;
pub(super) mod results;
mod retry;
pub mod review;
mod signals;
mod status;
pub mod step;
mod step_retries;
pub mod turn;
mod unawaited;
mod versions;
mod warnings;
mod withheld;

use super::rows::{Queued, ROWS, Record, STATE, split};
use crate::api::Outcome;
use crate::api::runs::*;
use journal::{Journal, Kind, STEPS_MAX};
use sdk::prelude::*;

/// The entrypoint that tells the engine's JavaScript prelude to run a script's workflows.
pub const ENTRYPOINT: &str = "commons:workflow";

static BY_START: Index<Run, String> =
    Index::new("runs_by_start", |run: &Run| Some(format!("{}/{:019}", run.name, run.created.0)));
/// The summary of a run, for listings.
pub static RUN: Row<Run> = Row::new("run").index(&BY_START);

pub fn read(view: &View, req: ReadRunRequest) -> Result<StoredRun> {
    let own = view.get_at(&ROWS, &journal::key(Kind::Step, &req.step))?;
    if let Some(row) = own.filter(|row| !req.step.is_empty() && row.0["checkpoint"].is_string()) {
        return Ok(StoredRun { state: view.get_or_default(&STATE)?, rows: vec![row] });
    }
    let rows = view.scan(&ROWS).take(STEPS_MAX)?;
    let rows = rows.into_iter().map(|(_, row)| results::resolve_row(view, row)).collect::<Result<_>>()?;
    Ok(StoredRun { state: view.get_or_default(&STATE)?, rows })
}

pub fn show(view: &View, _: ShowRunRequest) -> Result<StatusResponse> {
    let journal = Journal::decode(read(view, ReadRunRequest::default())?)?;
    Ok(journal.ok_or_else(|| not_found(view.key()))?.show(view.key()))
}

pub fn list() -> Listing<RunsRequest, Run> {
    let item = |_: &str, run: Run, req: &RunsRequest| {
        let is_wanted = match req.status.as_str() {
            "" => true,
            UNFINISHED => ["running", "failed"].contains(&run.status.as_str()),
            status => run.status == status,
        };
        is_wanted.then_some(run)
    };
    Listing::of(&RUN, item).by(&BY_START).prefix(|req| &req.prefix).backwards()
}

/// Does the part of a run's commit that needs its messages, its old rows or the time.
pub(super) fn before_commit(tx: &mut Tx, messages: &[Queued], outcomes: &mut [Outcome]) -> Result<()> {
    // The timer's delay was counted from the start of the turn, so it is shortened by the time that the turn took.
    for timer in outcomes.iter_mut().flat_map(|outcome| &mut outcome.timers) {
        if timer.method == messages::ALARM {
            let messages::Args { due, .. } = journal::decode(timer.args.clone())?;
            timer.seconds = timer.seconds.min(tx.now().until(due).as_secs_f64());
        }
    }
    let cancels = ["cancel", "undo", children::CANCEL, children::UNDO];
    if messages.iter().any(|queued| cancels.contains(&queued.message.method.as_str())) {
        concurrency::wake_all(tx)?;
    }
    results::delete_unused(tx, messages, outcomes)
}

/// Stores what only workflow runs commit: the run's summary, its messages and the jobs for new step attempts. The
/// caller must save the record.
pub fn commit(tx: &mut Tx, record: &mut Record, changes: RunChanges) -> Result<()> {
    for message in changes.messages {
        tx.send(message)?.or_parked();
    }
    if let Some(pin) = changes.pin {
        tx.send(pin)?.or_parked();
    }
    protection::follow(tx, changes.summary.as_ref())?;
    let Some(summary) = changes.summary else {
        // The turn has deleted the run's rows and timer. A record without a state is deleted once its inbox is empty.
        record.state_version = 0;
        tx.delete(&STATE)?;
        restored::forget(tx)?;
        return tx.delete(&RUN);
    };
    tx.put(&RUN, &summary)?;
    changes.attempts.into_iter().try_for_each(|attempt| step::start(tx, attempt))
}

/// Splits the entity of a run into the name of its workflow and its id.
fn name_and_id(entity: &str) -> (&str, &str) {
    let (class, id) = split(entity);
    (workflow_name(class).unwrap_or(class), id)
}

fn not_found(entity: &str) -> Error {
    let (name, id) = name_and_id(entity);
    RUN_NOT_FOUND.because(format!("the workflow {name} has no run {id:?}"))
}
