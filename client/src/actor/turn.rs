//! Runs a turn: the waiting messages of one actor, in order. The result is the request of `actor.Commit`.

use super::context::{Effects, Envelope};
use super::failure::shorten;
use super::rows::Reader;
use super::{Actor, Context, Failure, Methods, Rows, WATCH};
use crate::Error;
use serde::Deserialize;
use serde_json::{Value, json};
use std::any::Any;
use std::mem::take;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::pin;
use std::task::Poll;
use std::time::Duration;
use tokio::time::Instant;

// A turn leaves its remaining messages to the next turn once it has reached one of these limits.
const TURN_EFFECTS: usize = 256;
const TURN_BYTES: usize = 256 << 10;
const TURN_TIME: Duration = Duration::from_millis(500);

/// A turn as `actor.Take` returns it.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Turn {
    pub key: String,
    pub revision: String,
    state: Value,
    state_version: u32,
    messages: Vec<Envelope>,
}

/// Runs the turn, and returns fields for `actor.Commit`: the new state and each message's outcome, or `crash` if the
/// whole turn failed.
pub(super) async fn run<A: Actor>(methods: &Methods<A>, turn: Turn, reader: Reader) -> Value {
    let Turn { key, mut state, mut state_version, messages, .. } = turn;
    let mut cx = Context::<A>::new(Rows::new(reader, A::NAME, key));
    let (began, mut outcomes, mut effects, mut bytes) = (Instant::now(), Vec::new(), 0, 0);
    for envelope in messages {
        (cx.envelope, cx.cleared_state) = (envelope, None);
        let handled = catch_panic(handle(methods, &state, state_version, &mut cx)).await;
        let Effects { sends, timers, calls, events } = take(&mut cx.effects);
        let (written, clears_actor) = (take(&mut cx.rows.written), take(&mut cx.rows.is_cleared));
        match cx.rows.interruption.take() {
            Some(error) if outcomes.is_empty() => return crash(format_args!("cannot read a row: {error}")),
            Some(_) => break,
            None => {}
        }
        let mut outcome = json!({"id": cx.envelope.id});
        match cx.failure.take().map_or(handled, Err) {
            // A request to watch has no effects. Its result matters only if it is `false`, which denies access.
            Ok((Value::Bool(false), _)) if cx.envelope.method == WATCH => outcome["result"] = false.into(),
            Ok(_) if cx.envelope.method == WATCH => {}
            Ok((result, new_state)) => {
                (outcome["result"], state, state_version) = (result, new_state, A::STATE_VERSION);
                let rows = written.iter().map(|(key, value)| json!({"key": key, "value": value})).collect();
                cx.rows.earlier.extend(written);
                let lists =
                    [("sends", sends), ("timers", timers), ("calls", calls), ("events", events), ("rows", rows)];
                for (name, list) in lists.into_iter().filter(|(_, list)| !list.is_empty()) {
                    effects += list.len();
                    outcome[name] = list.into();
                }
                if clears_actor {
                    outcome["clears_actor"] = true.into();
                }
            }
            Err(failure) => {
                if failure.is_exception() {
                    tracing::warn!(class = A::NAME, key = cx.key(), method = cx.envelope.method, %failure, "a message failed");
                }
                outcome["error"] = json!(failure);
            }
        }
        bytes += outcome.to_string().len();
        outcomes.push(outcome);
        if clears_actor || effects >= TURN_EFFECTS || bytes >= TURN_BYTES || began.elapsed() >= TURN_TIME {
            break;
        }
    }
    json!({"state": state, "state_version": state_version, "outcomes": outcomes})
}

/// Returns the fields for `actor.Commit` which report that the whole batch of messages failed.
pub(super) fn crash(why: impl std::fmt::Display) -> Value {
    json!({"crash": shorten(why)})
}

/// Returns the id of a commit's message if it has exactly one.
pub(super) fn only_message(commit: &Value) -> Option<Value> {
    commit["outcomes"].as_array().filter(|outcomes| outcomes.len() == 1).map(|outcomes| outcomes[0]["id"].clone())
}

/// Returns the fields to commit after the cluster has rejected a commit. If the batch had a single message and it
/// exceeded a limit, that message fails. Otherwise the batch is reported as crashed, and its messages are run again one
/// at a time.
pub(super) fn after_refusal(message: Option<Value>, error: &Error) -> Value {
    match (message, error.answer()) {
        (Some(id), Some(answer)) if matches!(answer.code, 400 | 413) => {
            // tidy: text because this only leaves out a position that the actor's caller does not know
            let detail = shorten(answer.detail.trim_start_matches("outcomes[0]."));
            json!({"outcomes": [{"id": id, "error": {"code": 500, "reason": "limit_exceeded", "detail": detail}}]})
        }
        _ => crash(error),
    }
}

/// Handles one message with a new copy of the state, and returns the result and the changed state.
async fn handle<A: Actor>(
    methods: &Methods<A>,
    stored: &Value,
    version: u32,
    cx: &mut Context<A>,
) -> Result<(Value, Value), Failure> {
    let method = methods.find(&cx.envelope.method)?;
    let mut actor = match stored {
        Value::Null => A::default(),
        _ if version < A::STATE_VERSION => load(&A::upgrade(stored.clone(), version)?)?,
        _ => load(stored)?,
    };
    let result = method(&mut actor, cx.envelope.args.take(), cx).await?;
    let unfit = |why| Failure::exception(format!("the new state cannot be stored as JSON and read back: {why}"));
    let state = serde_json::to_value(&actor).map_err(unfit)?;
    if cx.cleared_state.as_ref().is_some_and(|cleared| *cleared != state) {
        return Err(Failure::exception("the state is changed after clear(), which would delete it"));
    }
    // A state that cannot be read back, for example because it has a NaN, would fail every later message.
    A::deserialize(&state).map_err(unfit)?;
    Ok((result, state))
}

/// Decodes a state. If that fails, it tries again with the missing top-level fields taken from the default.
fn load<A: Actor>(stored: &Value) -> Result<A, Failure> {
    let filled = |error| match (serde_json::to_value(A::default())?, stored) {
        (Value::Object(mut fields), Value::Object(stored)) => {
            fields.extend(stored.clone());
            A::deserialize(Value::Object(fields))
        }
        _ => Err(error),
    };
    A::deserialize(stored).or_else(filled).map_err(|why| Failure::exception(format!("cannot read the state: {why}")))
}

async fn catch_panic<T>(work: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let mut work = pin!(work);
    std::future::poll_fn(|task| {
        catch_unwind(AssertUnwindSafe(|| work.as_mut().poll(task)))
            .unwrap_or_else(|panic| Poll::Ready(Err(of_panic(&*panic))))
    })
    .await
}

fn of_panic(panic: &(dyn Any + Send)) -> Failure {
    let text = panic.downcast_ref::<&str>().copied().or(panic.downcast_ref::<String>().map(String::as_str));
    Failure::exception(format_args!("the method panicked: {}", text.unwrap_or("no message")))
}
