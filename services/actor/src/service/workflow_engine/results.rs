//! The results of steps that do not fit into a message or a row.
//!
//! The attempt stores such a result in a table of its own. Its report and its step's row hold a *reference* instead,
//! which is replaced when they are read. A script cannot forge one, because it never learns the id of an attempt.

use super::journal::{bytes, job_name};
use super::messages::REPORT;
use super::replay::check_result;
use crate::api::runs::VALUE_BYTES_MAX;
use crate::api::steps::*;
use crate::api::{Done, Message, Outcome};
use crate::service::rows::{NESTING_MAX, Queued, ROWS, is_too_deep, keep_reply_briefly};
use sdk::prelude::*;
use serde_json::{Value, json};

/// The results by the ids of their attempts.
pub static LARGE: Table<String, Json> = Table::new("large_results").large();

const REFERENCE: &str = "result_of_attempt";

/// Fails unless a step's result can be stored.
pub fn check(result: &Json, may_be_large: bool) -> Result<(), String> {
    if is_too_deep(&result.0) {
        return Err(format!("the result may be nested at most {NESTING_MAX} levels deep"));
    }
    match may_be_large {
        true if bytes(result) > LARGE_RESULT_BYTES_MAX => {
            Err("the result is too large: it may have 1 MiB of JSON".into())
        }
        true => Ok(()),
        false => check_result(result).map_err(|why| format!("{why}, or 1 MiB with the step's option large")),
    }
}

/// Replaces a large result with a reference, and returns it.
pub fn take_large(result: &mut Value, attempt: &str) -> Option<Json> {
    let is_large = wire::exact::print(result.to_string()).len() > VALUE_BYTES_MAX;
    is_large.then(|| Json(std::mem::replace(result, json!({ REFERENCE: attempt }))))
}

pub fn store(tx: &mut Tx, req: StoreResultRequest) -> Result<Done> {
    keep_reply_briefly(tx);
    if tx.job(&job_name(&req.id))?.is_some() {
        tx.put_at(&LARGE, &req.id, &req.result)?;
    }
    Ok(Done {})
}

/// Returns the attempt's id if `result` is a reference to its result.
fn referenced(result: &Value, attempt: &Value) -> Option<String> {
    attempt.as_str().filter(|id| !id.is_empty() && result[REFERENCE] == *id).map(String::from)
}

fn referenced_by(row: &Json) -> Option<String> {
    referenced(&row.0["result"], &row.0["attempt"])
}

fn read(rows: &impl Read, attempt: String) -> Result<Value> {
    let missing = || wire::error::reasons::STORAGE.refuse("the large result of a step is missing");
    Ok(rows.get_at(&LARGE, &attempt)?.ok_or_else(missing)?.0)
}

/// Returns a step's row with its real result.
pub fn resolve_row(rows: &impl Read, mut row: Json) -> Result<Json> {
    if let Some(attempt) = referenced_by(&row) {
        row.0["result"] = read(rows, attempt)?;
    }
    Ok(row)
}

/// Gives the first report with a large result its real result, and leaves later messages to the next turn.
pub fn resolve_messages(rows: &impl Read, messages: &mut Vec<Message>) -> Result<()> {
    let attempt_of = |message: &Message| referenced(&message.args.0["report"]["result"], &message.args.0["attempt"]);
    let first = messages.iter().enumerate().find_map(|(at, message)| Some((at, attempt_of(message)?)));
    if let Some((at, attempt)) = first {
        messages[at].args.0["report"]["result"] = read(rows, attempt)?;
        messages.truncate(at + 1);
    }
    Ok(())
}

/// Puts references back into the rows that a turn is about to commit.
pub fn refer(outcomes: &mut [Outcome]) {
    for row in outcomes.iter_mut().flat_map(|outcome| &mut outcome.rows) {
        let attempt = row.value.0["attempt"].as_str().unwrap_or_default().to_string();
        if !attempt.is_empty() && row.value.0["kind"] == "step" {
            take_large(&mut row.value.0["result"], &attempt);
        }
    }
}

/// Deletes the results to which nothing refers once a turn is committed.
pub fn delete_unused(tx: &mut Tx, messages: &[Queued], outcomes: &[Outcome]) -> Result<()> {
    let reports = messages.iter().filter(|queued| queued.message.method == REPORT);
    let mut attempts: Vec<String> =
        reports.filter_map(|queued| queued.message.args.0["attempt"].as_str().map(String::from)).collect();
    let mut kept = vec![];
    for row in outcomes.iter().flat_map(|outcome| &outcome.rows) {
        attempts.extend(tx.get_at(&ROWS, &row.key)?.as_ref().and_then(referenced_by));
        kept.extend(referenced_by(&row.value));
    }
    for attempt in attempts.iter().filter(|attempt| !kept.contains(attempt)) {
        if tx.get_at(&LARGE, attempt)?.is_some() {
            tx.delete_at(&LARGE, attempt)?;
        }
    }
    Ok(())
}
