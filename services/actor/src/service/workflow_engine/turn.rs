//! Runs one turn (a batch of messages) of a workflow run. Like any actor's turn, it has no effect until it is committed
//! (P33).

use super::journal::{Journal, Status, StoredStep, Undo, word};
use super::messages::{self, ALARM, Args, TurnContext};
use super::moves::Mover;
use super::rehearsal::{self, Rehearsal};
use super::replay::{self, Replayed};
use super::{cache, child_messages, children, code_changes, versions};
use crate::api::runs::*;
use crate::api::*;
use crate::service::load;
use crate::service::script::{Output, Ran};
use sdk::Format;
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
    /// When to replay again, if the turn has left work undone.
    again: Option<Time>,
}

/// Handles the messages of a turn. `loaded` is the workflow's class, unless it has been deleted.
pub async fn run(cx: &Cx, loaded: Option<&Loaded>, turn: &Turn, now: Time) -> Result<(Ran, RunChanges)> {
    let entity = &actor_id(&turn.class, &turn.key);
    let (mut old, mut run) = cache::take(cx, entity, &turn.state).await?;
    let code = loaded.map_or("", |loaded| &loaded.revision);
    let edition = loaded.map_or(0, |loaded| loaded.settings.edition);
    // Gate: a second undo.
    let can_undo_again = cx.is_active(Format::V7);
    let context = TurnContext {
        can_undo_again,
        entity,
        code,
        planned: None,
        edition,
        now,
        is_format_6: cx.is_active(Format::V6),
    };
    let (mut handled, mut outbox, pin) = (vec![], vec![], versions::needed(&old.state));
    if let (Some(journal), Some(in_use)) = (&mut run, loaded) {
        journal.state.pin = versions::pin_of(&journal.state, in_use);
    }
    for message in &turn.messages {
        // An earlier message of this turn may have made a wait lose its race, which only a replay can tell.
        let is_undecided = |journal: &Journal| {
            journal.state.finished != old.state.finished && journal.steps.values().any(StoredStep::takes_signal)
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
    let wakes = |message: &Message| ![ADOPT_PIN, CHECK_MOVE].contains(&message.method.as_str());
    let last =
        handled.iter().zip(&turn.messages).rposition(|((_, started), message)| started.is_ok() && wakes(message));
    let mut progress = Progress::default();
    if let Some(journal) = run.as_mut().filter(|journal| journal.is_running() && last.is_some()) {
        progress = advance(cx, loaded, entity, journal).await?;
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
        outcomes[last].timers = vec![alarm(new.next_due().into_iter().chain(progress.again).min(), now)];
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

/// Replays the function until it has seen every finished step.
async fn advance(cx: &Cx, loaded: Option<&Loaded>, entity: &str, journal: &mut Journal) -> Result<Progress> {
    let mut progress = Progress::default();
    let code = loaded.map(|loaded| loaded.revision.clone()).unwrap_or_default();
    if journal.state.code != code && !std::mem::take(&mut journal.state.removed).is_empty() {
        journal.state.checkpoint.clear();
    }
    journal.state.code = code;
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
                return Ok(progress);
            }
        }
    }
    let loaded = chosen.as_ref();
    if journal.state.undo == Undo::Requested {
        let is_declared = journal.state.rules().cancellation_persists;
        let cleanup = if is_declared { vec![] } else { find_cleanup(cx, loaded, entity, journal).await? };
        journal.stop(cleanup);
    }
    for _ in 0..REPLAYS_MAX {
        let logged = progress.logs.len();
        let Some(mut replayed) = replay::run(cx, loaded, entity, journal, &mut progress.logs).await? else {
            return Ok(Progress { again: Some(journal.state.updated.plus(AFTER_CRASH)), ..progress });
        };
        if replayed.lacks_checkpoint && !std::mem::take(&mut journal.state.checkpoint).is_empty() {
            continue;
        }
        if journal.record_removed(&replayed) {
            progress.logs.truncate(logged);
            continue;
        }
        if !replayed.is_paused
            && let Some(mut signalled) = journal.with_overdue_signals(&replayed)
        {
            let other = replay::run(cx, loaded, entity, &mut signalled, &mut vec![]).await?;
            if other.is_none_or(|other| !other.acts_like(&replayed)) {
                *journal = signalled;
                progress.logs.truncate(logged);
                continue;
            }
        }
        let is_format_6 = cx.is_active(Format::V6);
        if !is_format_6 {
            replayed.limit_to_format_5();
        }
        // Gate: waits for several signals.
        if !cx.is_active(Format::V7) && replayed.open.iter().any(|wanted| !wanted.any_of.is_empty()) {
            replayed = Replayed::failed("flow.waitFor: a list needs format 7: upgrade every node, then retry");
        }
        if replayed.wants_children() && !may_start_children(cx, loaded)? {
            replayed = Replayed::failed(format!("flow.child: the workflow needs the scope {}", children::SCOPE));
        }
        let (finished, is_paused, unawaited) =
            (journal.state.finished, replayed.is_paused, std::mem::take(&mut replayed.unawaited));
        if code_changes::are_recorded(cx) {
            progress.logs.extend(journal.record_differences(&replayed).map(|text| ("warn".into(), text)));
        }
        let mut warnings = std::mem::take(&mut replayed.warnings);
        journal.close_replaced_waits(&replayed);
        let needs_turn = if journal.state.is_cleaning_up() {
            journal.advance_cleanup(replayed, entity, &mut progress.attempts)
        } else if journal.state.rules().refuses_losses {
            journal.advance_without_losses(replayed, entity, &mut progress.attempts, &mut warnings)
        } else {
            journal.advance(replayed, entity, &mut progress.attempts)
        };
        if is_format_6 && !is_paused && journal.state.status != Status::Failed {
            progress
                .logs
                .extend(journal.record_warnings(unawaited, warnings).into_iter().map(|text| ("error".into(), text)));
        }
        if journal.state.status == Status::Failed {
            progress.logs.push(("error".into(), format!("the run failed: {}", journal.state.error)));
        }
        if needs_turn {
            break;
        }
        let has_thrown = journal.is_running() && journal.state.finished == finished && journal.throw_if_stopped();
        if !journal.is_running() || !has_thrown && !journal.use_signal() && journal.state.finished == finished {
            return Ok(progress);
        }
    }
    Ok(Progress { again: Some(journal.state.updated), ..progress })
}

fn may_start_children(cx: &Cx, loaded: Option<&Loaded>) -> Result<bool> {
    let Some(loaded) = loaded else { return Ok(false) };
    match load::gateway(cx)?.check_scopes(&loaded.settings.scopes, &[children::SCOPE.into()]) {
        Err(error) if error.code >= 500 => Err(error),
        checked => Ok(checked.is_ok()),
    }
}

/// Returns the keys of the rows at which a cancellation must not be thrown.
async fn find_cleanup(cx: &Cx, loaded: Option<&Loaded>, entity: &str, journal: &Journal) -> Result<Vec<String>> {
    let (mut undisturbed, mut thrown) = (Rehearsal::of(journal, false), Rehearsal::of(journal, true));
    for rehearsal in [&mut undisturbed, &mut thrown] {
        loop {
            rehearsal.journal.state.checkpoint.clear();
            let replayed = replay::run(cx, loaded, entity, &mut rehearsal.journal, &mut vec![]).await?;
            if replayed.is_some_and(|replayed| !rehearsal.advance(replayed, entity)) {
                break;
            }
        }
    }
    Ok(rehearsal::cleanup(journal, undisturbed, thrown))
}
