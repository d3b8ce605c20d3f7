//! Follows a change of the model, whose vectors cannot be compared with the earlier ones.
//!
//! During a *rebuild*, searches go on with the old model and its vectors, and the new vectors are collected in [`NEXT`].
//! Once every searched record has its new vector or has been given up, the old vectors are deleted and the new ones are
//! moved into their place.

use super::{State, Stored, VECTORS, WAITING};
use crate::api::inner::Model;
use crate::service::table::head::TableState;
use sdk::prelude::*;
use service_support_common::test_limits::Limit;

/// The prefixes of questions and passages for the searched vectors. Vectors from before format 8 lack this row, and
/// their texts were not split into parts.
pub static PREFIXES: Row<(String, String)> = Row::new("vector_prefixes");
pub static REBUILD: Row<Rebuild> = Row::new("vector_rebuild");
pub static NEXT: Table<i64, Stored> = Table::new("vectors_next").large();

const MOVED_AT_ONCE: Limit<usize> = Limit { normal: 500, in_tests: 5 };
const MOVED_BYTES: usize = 1 << 20;

#[derive(PartialEq, Serialize, Deserialize)]
pub enum Rebuild {
    /// The vectors of this model are being collected. No record up to the position `checked` holds up the end.
    Collecting { model: Model, checked: i64 },
    /// The state names the new model, but some of its vectors are still in [`NEXT`].
    Moving,
}

/// Returns the model of the vectors that searches compare.
pub fn searched(rows: &impl Read, state: &State) -> Result<Model> {
    let (query_prefix, passage_prefix) = rows.get_or_default(&PREFIXES)?;
    Ok(Model { name: state.model.clone(), dimensions: state.dimensions as i32, query_prefix, passage_prefix })
}

/// Returns the model that records wait for, if the table has learnt of one.
pub fn wanted(rows: &impl Read, state: &State) -> Result<Option<Model>> {
    match rows.get(&REBUILD)? {
        Some(Rebuild::Collecting { model, .. }) => Ok(Some(model)),
        _ if rows.get(&PREFIXES)?.is_some() => searched(rows, state).map(Some),
        _ => Ok(None),
    }
}

/// Makes `model` the one that records wait for. Returns false if that must wait until the last rebuild has ended.
pub fn adopt(tx: &mut Tx, state: &mut State, model: Model) -> Result<bool> {
    if wanted(tx, state)?.as_ref() == Some(&model) {
        return Ok(true);
    }
    if tx.get(&REBUILD)? == Some(Rebuild::Moving) {
        return Ok(false);
    }
    if state.dimensions != 0 {
        end_rebuild(tx)?;
        state.clear_waiting(tx);
        let records = TableState::load(tx)?.head.count;
        state.begin_pass(tx, records)?;
    }
    if state.count == 0 {
        state.clear_searched(tx)?;
    }
    if state.count == 0 || searched(tx, state)? == model {
        set_searched(tx, state, model)?;
    } else {
        tx.put(&REBUILD, &Rebuild::Collecting { model, checked: 0 })?;
    }
    Ok(true)
}

fn set_searched(tx: &mut Tx, state: &mut State, model: Model) -> Result<()> {
    (state.model, state.dimensions) = (model.name, model.dimensions as usize);
    tx.put(&PREFIXES, &(model.query_prefix, model.passage_prefix))
}

/// Stores the vectors of a record, which must be those of the wanted model.
pub fn store(tx: &mut Tx, state: &mut State, position: i64, stored: &Stored) -> Result<()> {
    match tx.get(&REBUILD)? {
        Some(Rebuild::Collecting { .. }) => tx.put_at(&NEXT, &position, stored),
        _ => state.set_vector(tx, position, Some(stored)),
    }
}

/// Puts the new vectors into service once they are complete, and returns whether more work is ready.
pub fn continue_rebuild(tx: &mut Tx, state: &mut State) -> Result<bool> {
    match tx.get(&REBUILD)? {
        Some(Rebuild::Collecting { model, checked }) if state.pass.is_none() => {
            if let Some(next) = check_waiting(tx, checked)? {
                return tx.put(&REBUILD, &Rebuild::Collecting { model, checked: next }).map(|()| next > checked);
            }
            state.clear_searched(tx)?;
            set_searched(tx, state, model)?;
            tx.put(&REBUILD, &Rebuild::Moving)?;
        }
        Some(Rebuild::Moving) => {}
        _ => return Ok(false),
    }
    for (position, stored) in tx.scan(&NEXT).within(MOVED_BYTES).take(MOVED_AT_ONCE.get())? {
        state.set_vector(tx, position, Some(&stored))?;
        tx.delete_at(&NEXT, &position)?;
    }
    match tx.scan(&NEXT).first()? {
        Some(_) => Ok(true),
        None => tx.delete(&REBUILD).map(|()| false),
    }
}

/// Returns the position up to which no record holds up the end, or `None` if none does at all. A record does so if it has
/// an old vector and may still get a new one. New texts do not, because they may never stop coming.
fn check_waiting(rows: &impl Read, mut checked: i64) -> Result<Option<i64>> {
    let batch = rows.scan(&WAITING).after(&checked).take(MOVED_AT_ONCE.get())?;
    for (position, waiting) in &batch {
        if waiting.due.is_some() && rows.get_at(&VECTORS, position)?.is_some() {
            return Ok(Some(checked));
        }
        checked = *position;
    }
    Ok((batch.len() == MOVED_AT_ONCE.get()).then_some(checked))
}

/// Discards a rebuild, if there is one.
pub fn end_rebuild(tx: &mut Tx) -> Result<()> {
    if tx.get(&REBUILD)?.is_none() {
        return Ok(());
    }
    tx.delete_table(&NEXT);
    tx.delete(&REBUILD)
}
