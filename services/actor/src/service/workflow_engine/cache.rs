//! The journals of the runs that this node has advanced most recently, so that a turn need not read every row.
//!
//! A journal is kept before its turn is committed, and used only if its state then is the stored one. That state names
//! a checkpoint which no other turn has, so equal states have equal rows.

use super::journal::{Journal, State, bytes, decode};
use crate::api::runs::ReadRunRequest;
use sdk::prelude::*;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, PoisonError};

const RUNS_MAX: usize = 256;
/// The maximum size of all journals as JSON. Decoded, they take several times as much.
const BYTES_MAX: usize = 16 << 20;
const ROW_BYTES: usize = 400;

/// The kept journals, oldest first.
#[derive(Default)]
struct Cache(Mutex<VecDeque<Kept>>);

struct Kept {
    account: Arc<str>,
    entity: String,
    bytes: usize,
    stored: Journal,
    working: Journal,
}

/// Reads a whole journal. Returns `None` if the run does not exist.
pub async fn read(cx: &Cx, entity: &str) -> Result<Option<Journal>> {
    Journal::decode(cx.call(ReadRunRequest::default().entity(entity.into())).await?)
}

/// Returns two copies of the journal whose state is `state`: one to compare with, and one to change if the run exists.
pub async fn take(cx: &Cx, entity: &str, state: &Json) -> Result<(Journal, Option<Journal>)> {
    let Some(state) = decode::<Option<State>>(state.clone())? else { return Ok(Default::default()) };
    if let Some(kept) = remove(cx, entity).filter(|kept| kept.stored.state == state) {
        return Ok((kept.stored, Some(kept.working)));
    }
    // If another turn has committed since `state` was read, this turn's commit fails.
    let journal = read(cx, entity).await?;
    Ok((journal.clone().unwrap_or_default(), journal))
}

fn remove(cx: &Cx, entity: &str) -> Option<Kept> {
    let (cache, account) = (cx.node_context().resources().get_or_default::<Cache>(), cx.account());
    let mut all = cache.0.lock().unwrap_or_else(PoisonError::into_inner);
    let at = all.iter().position(|kept| kept.entity == entity && kept.account == account)?;
    all.remove(at)
}

/// Keeps two equal copies of a journal for the run's next turn.
pub fn put(cx: &Cx, entity: &str, stored: Journal, working: Journal) {
    if stored.state.checkpoint.is_empty() {
        return;
    }
    remove(cx, entity);
    let rows: usize = working.steps.values().map(|step| ROW_BYTES + step.details.thrown.len()).sum();
    let bytes = rows + working.results_bytes() + bytes(&Json(serde_json::json!(working.state)));
    let cache = cx.node_context().resources().get_or_default::<Cache>();
    let mut all = cache.0.lock().unwrap_or_else(PoisonError::into_inner);
    all.push_back(Kept { account: cx.account(), entity: entity.into(), bytes, stored, working });
    while all.len() > RUNS_MAX || all.iter().map(|kept| kept.bytes).sum::<usize>() > BYTES_MAX {
        all.pop_front();
    }
}
