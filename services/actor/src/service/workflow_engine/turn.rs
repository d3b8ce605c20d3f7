//! Runs one turn (a batch of messages) of a workflow run. Like any actor's turn, it has no effect until it is committed
//! (P33).

use super::differences::UNREPEATABLE;
use super::journal::{Journal, Status, Undo, word};
use super::messages::{self, ALARM, Args, TurnContext};
use super::moves::Mover;
use super::replay::{self, Replayed};
use super::{cache, child_messages, children, review, versions};
use crate::api::runs::*;
use crate::api::*;
use crate::service::load;
use crate::service::script::{Output, Ran};
use sdk::prelude::*;
use serde_json::json;
use std::time::Duration;

/// The most replays in one turn. Each signal that arrived before the workflow called `waitFor` needs another replay.
const REPLAYS_MAX: usize = 16;
const AFTER_CRASH: Duration = Duration::from_secs(1);

/// What the replays of a turn produce, beside their changes to the journal.
#[derive(Default)]
struct Progress {
    attempts: Vec<RunStepRequest>,
    logs: Vec<(String, String)>,
}

/// Handles the messages of a turn. `loaded` is the workflow's class, unless it has been deleted.
pub async fn run(cx: &Cx, loaded: Option<&Loaded>, turn: &Turn, now: Time) -> Result<(Ran, RunChanges)> {
    let entity = &actor_id(&turn.class, &turn.key);
    let (mut old, mut run) = cache::take(cx, entity, &turn.state).await?;
    let code = loaded.map_or("", |loaded| &loaded.revision);
    let context = TurnContext { entity, code, planned: None, now };
    let (mut handled, mut outbox, pin) = (vec![], vec![], versions::needed(&old.state));
    let mut progress = Progress::default();
    // The check comes first, so that a run which stops keeps the signals of this turn.
    let awaits_check = run.as_ref().is_some_and(Journal::awaits_check);
    if let Some(journal) = run.as_mut().filter(|_| awaits_check) {
        journal.state.updated = now.max(journal.state.updated);
        review::check(cx, loaded, entity, journal, &mut progress.logs).await?;
    }
    for message in &turn.messages {
        // An earlier message of this turn may have ended the function or its wait, which only a replay can tell.
        let is_undecided = |journal: &Journal| {
            journal.state.finished != old.state.finished && journal.steps.values().any(|row| row.takes_signal())
        };
        if message.method == "signal" && run.as_ref().is_some_and(is_undecided) {
            break;
        }
        let planned = match (&run, loaded) {
            (Some(journal), Some(in_use)) => Mover { cx, entity, in_use }.plan(journal, &message.method).await?,
            _ => None,
        };
        let context = &TurnContext { planned: planned.as_ref(), ..context };
        let existed = run.is_some();
        handled.push((message.id.clone(), handle(&mut run, message, context, &mut outbox)));
        // The run was deleted. A new run with the same id must wait for the next turn, so that the two runs' rows never
        // mix.
        if existed && run.is_none() {
            break;
        }
    }
    // The turn's row writes and its timer are attached to the outcome of the last message that woke the run.
    let wakes = |message: &Message| message.method != CHECK_MOVE && (message.method != ADOPT_PIN || awaits_check);
    let last =
        handled.iter().zip(&turn.messages).rposition(|((_, started), message)| started.is_ok() && wakes(message));
    if awaits_check && last.is_none() {
        // No outcome can carry the result of the check, so a later turn repeats it.
        run = Some(old.clone());
        progress.logs.clear();
    }
    let mut again = None;
    if let Some(journal) = run.as_mut().filter(|journal| journal.is_running() && last.is_some()) {
        again = advance(cx, loaded, entity, journal, &mut progress).await?;
        outbox.append(&mut journal.outbox);
    }
    let status = run.as_ref().map(|journal| word(journal.state.status)).unwrap_or_default();
    let outcome = |(id, started): (String, Result<bool>)| match started {
        Ok(started) => Outcome::default().id(id).result(Json(json!(RunReply { started, status: status.clone() }))),
        Err(Error { code, reason, detail, .. }) => {
            Outcome::default().id(id).error(Some(Problem { code, reason: reason.into(), detail }))
        }
    };
    let mut outcomes: Vec<Outcome> = handled.into_iter().map(outcome).collect();
    if let Some(last) = last {
        // The cache relies on each turn having a checkpoint of its own.
        if let Some(journal) = run.as_mut().filter(|journal| journal.state.checkpoint == old.state.checkpoint) {
            journal.state.checkpoint.clear();
        }
        let nothing = Journal::default();
        let new = run.as_ref().unwrap_or(&nothing);
        outcomes[last].rows = new.write_over(&mut old);
        outcomes[last].timers = vec![alarm(new.next_due().into_iter().chain(again).min(), now)];
    }
    let state = Json(json!(run.as_ref().map(|journal| &journal.state)));
    let changes = RunChanges {
        summary: run.as_ref().map(|journal| journal.summary(entity)),
        attempts: progress.attempts,
        messages: outbox,
        pin: versions::change(turn, pin, run.as_ref().and_then(|journal| versions::needed(&journal.state))),
    };
    if let Some(journal) = run {
        cache::put(cx, entity, old, journal);
    }
    Ok((Ran { output: Ok(Output { state, state_version: 1, outcomes }), logs: progress.logs }, changes))
}

/// Handles a message, and returns whether a caller has started the run with it.
fn handle(
    run: &mut Option<Journal>,
    message: &Message,
    context: &TurnContext,
    outbox: &mut Vec<DeliverRequest>,
) -> Result<bool> {
    let mut started = false;
    if child_messages::METHODS.contains(&message.method.as_str()) {
        outbox.extend(child_messages::handle(run, message, context)?);
    } else {
        started = messages::handle(run, message, context)?;
    }
    if let Some(journal) = run {
        outbox.append(&mut journal.outbox);
    }
    Ok(started)
}

/// Sets the run's timer, or cancels it.
fn alarm(due: Option<Time>, now: Time) -> Timer {
    let timer = Timer::default().name(ALARM.into());
    let Some(due) = due else { return timer };
    // A timer's delay is limited to ten years. The delay could otherwise exceed that if the run's time is ahead.
    let seconds = now.until(due).as_secs_f64().min(315_360_000.0);
    timer.seconds(seconds).method(ALARM.into()).args(Json(json!(Args { due, ..Args::default() })))
}

/// Replays the function until it has seen every finished step. Returns when to replay again, if work is left undone.
async fn advance(
    cx: &Cx,
    loaded: Option<&Loaded>,
    entity: &str,
    journal: &mut Journal,
    progress: &mut Progress,
) -> Result<Option<Time>> {
    if journal.awaits_check() {
        review::check(cx, loaded, entity, journal, &mut progress.logs).await?;
        if journal.is_stopped() {
            return Ok(None);
        }
    }
    journal.state.code = loaded.map(|loaded| loaded.revision.clone()).unwrap_or_default();
    let mut chosen = None;
    if let Some(in_use) = loaded {
        let mover = Mover { cx, entity, in_use };
        match mover.choose(journal).await? {
            Ok(version) => chosen = Some(version),
            Err(why) => {
                progress.logs.push(("error".into(), why.clone()));
                // A retry must check the version in use again.
                journal.state.code.clear();
                journal.advance(Replayed::failed(why), entity, &mut progress.attempts);
                return Ok(None);
            }
        }
    }
    if journal.state.undo == Undo::Requested {
        journal.begin_stopping();
    }
    let again = replay_all(cx, chosen.as_ref(), entity, journal, progress).await?;
    if journal.state.status == Status::Failed {
        progress.logs.push(("error".into(), format!("the run failed: {}", journal.state.error)));
    }
    Ok(again)
}

/// Does the replays of [`advance`] on the run's own version.
async fn replay_all(
    cx: &Cx,
    loaded: Option<&Loaded>,
    entity: &str,
    journal: &mut Journal,
    progress: &mut Progress,
) -> Result<Option<Time>> {
    for _ in 0..REPLAYS_MAX {
        if let Some(end) = journal.withheld_failure() {
            if journal.in_flight() == 0 {
                journal.conclude(end);
            }
            return Ok(None);
        }
        let Some(mut replayed) = replay::run(cx, loaded, entity, journal, &mut progress.logs).await? else {
            return Ok(Some(journal.state.updated.plus(AFTER_CRASH)));
        };
        if replayed.lacks_checkpoint && !std::mem::take(&mut journal.state.checkpoint).is_empty() {
            continue;
        }
        if replayed.wants_children() && !may_start_children(cx, loaded)? {
            replayed = Replayed::failed(format!("flow.child: the workflow needs the scope {}", children::SCOPE));
        }
        let finished = journal.state.finished;
        let needs_turn = record(journal, replayed, entity, progress);
        if needs_turn {
            break;
        }
        let has_thrown = journal.is_running() && journal.state.finished == finished && journal.throw_if_stopped();
        if !journal.is_running() || !has_thrown && !journal.use_signal() && journal.state.finished == finished {
            return Ok(None);
        }
    }
    Ok(Some(journal.state.updated))
}

/// Records a replay with its warnings, and returns whether the run needs another turn at once.
fn record(journal: &mut Journal, mut replayed: Replayed, entity: &str, progress: &mut Progress) -> bool {
    let unawaited = std::mem::take(&mut replayed.unawaited);
    let mut warnings = Vec::from_iter(replayed.is_unrepeatable.then(|| UNREPEATABLE.to_string()));
    if let Some(end) = journal.unrepeatable_omission(&replayed) {
        replayed = Replayed::default();
        replayed.end = Some(end);
    }
    progress.logs.extend(journal.record_differences(&replayed).map(|text| ("warn".into(), text)));
    journal.close_replaced_waits(&replayed);
    let needs_turn = if journal.state.is_cleaning_up() {
        journal.advance_cleanup(replayed, entity, &mut progress.attempts)
    } else {
        journal.advance_without_losses(replayed, entity, &mut progress.attempts, &mut warnings)
    };
    if journal.state.status != Status::Failed {
        let new = journal.record_warnings(unawaited, warnings);
        progress.logs.extend(new.into_iter().map(|text| ("error".into(), text)));
    }
    needs_turn
}

fn may_start_children(cx: &Cx, loaded: Option<&Loaded>) -> Result<bool> {
    let Some(loaded) = loaded else { return Ok(false) };
    match load::gateway(cx)?.check_scopes(&loaded.settings.scopes, &[children::SCOPE.into()]) {
        Err(error) if error.code >= 500 => Err(error),
        checked => Ok(checked.is_ok()),
    }
}
