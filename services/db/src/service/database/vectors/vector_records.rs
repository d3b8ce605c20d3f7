//! Keeps the vector of a record in step with its writes, and adds it to the record for a caller who asks for it.

use crate::api::inner::Hit;
use crate::api::*;
use crate::service::database::integrity::fields::Data;
use crate::service::database::schema::TableSchema;
use crate::service::index;
use crate::service::query::merge::PAGE_BYTES;
use crate::service::record::{field, stored};
use crate::service::vector::models::{NEXT, REBUILD, Rebuild};
use crate::service::vector::{self, Declaration, State, Stored, VECTORS, Waiting, parts, values};
use sdk::prelude::*;
use serde_json::Value;
use sha2::{Digest, Sha256};

/// The parts of a longer text would be too long for a small model.
const EMBEDDED_BYTES_MAX: usize = 32 << 10;

/// What a write does to a given vector.
pub enum Change {
    Keep,
    Remove,
    Set(Bytes),
}

impl Change {
    pub fn bytes(&self) -> usize {
        if let Change::Set(values) = self { values.0.len() } else { 0 }
    }
}

/// Checks the value of a table's vector field.
pub fn parse(value: &Value, dimensions: usize) -> std::result::Result<Change, String> {
    if value.is_null() {
        return Ok(Change::Remove);
    }
    let vector = values::parse(value)?;
    values::check_dimensions(vector.len(), dimensions).map(|()| Change::Set(values::to_bytes(&vector)))
}

/// Takes the vector out of the record that a write asks for.
pub fn take(table: &TableSchema, old: Option<&Data>, unset: &[String], new: &mut Data) -> Result<Change> {
    let Some(Declaration { field, dimensions: Some(dimensions) }) = &table.vector else { return Ok(Change::Keep) };
    let Some(value) = new.get(field) else {
        return Ok(if unset.contains(field) { Change::Remove } else { Change::Keep });
    };
    match parse(value, *dimensions) {
        Ok(change) => {
            new.shift_remove(field);
            Ok(change)
        }
        // A value from before the declaration stays in its record, and blocks no update.
        Err(_) if old.and_then(|old| old.get(field)) == Some(value) => Ok(Change::Keep),
        Err(why) => Err(BAD_VECTOR.because(format!("{field}: {why}"))),
    }
}

/// Deletes a vector that is no longer declared and has yet to move into its record, if a write unsets its field.
pub fn unset_undeclared(tx: &mut Tx, position: i64, unset: &[String]) -> Result<()> {
    match tx.get(&vector::STATE)? {
        Some(state) if unset.contains(&state.field) => vector::forget(tx, position),
        _ => Ok(()),
    }
}

/// Applies what [`take`] has returned to the table in this section.
pub fn apply(tx: &mut Tx, position: i64, change: Change) -> Result<()> {
    match change {
        Change::Keep => Ok(()),
        change => vector::change(tx, |tx, state| store(tx, state, position, change)),
    }
}

pub fn store(tx: &mut Tx, state: &mut State, position: i64, change: Change) -> Result<()> {
    let vector = match change {
        Change::Keep => return Ok(()),
        Change::Remove => None,
        Change::Set(values) => Some(Stored { digest: Bytes::default(), values }),
    };
    state.set_vector(tx, position, vector.as_ref())?;
    state.set_waiting(tx, position, None)
}

/// Returns the text that is embedded for a record.
pub fn text<'a>(data: &'a Data, field: &str) -> Option<&'a str> {
    data.get(field)?.as_str().filter(|text| !text.trim().is_empty())
}

pub fn digest(text: &str) -> Bytes {
    Bytes(Sha256::digest(text)[..16].into())
}

/// Follows a write of a record in this section, if it has changed the text that is embedded.
pub fn follow(tx: &mut Tx, table: &TableSchema, position: i64, old: Option<&Data>, new: &Data) -> Result<()> {
    match table.embedded_field() {
        Some(field) if old.and_then(|old| text(old, field)) != text(new, field) => {
            vector::change(tx, |tx, state| set_text(tx, state, position, text(new, field)))
        }
        _ => Ok(()),
    }
}

/// Makes a record wait for the vector of this text, unless it has it. The vector of an earlier text is deleted at once,
/// because a search by it would reveal what the record used to say.
pub fn set_text(tx: &mut Tx, state: &mut State, position: i64, text: Option<&str>) -> Result<()> {
    let (digest, rebuild) = (text.map(digest), tx.get(&REBUILD)?);
    let is_of_text = |stored: &Stored| Some(&stored.digest) == digest.as_ref();
    let searched = tx.get_at(&VECTORS, &position)?.filter(is_of_text);
    if searched.is_none() {
        state.set_vector(tx, position, None)?;
    }
    let has_next = rebuild.is_some() && tx.get_at(&NEXT, &position)?.is_some_and(|next| is_of_text(&next));
    if rebuild.is_some() && !has_next {
        tx.delete_at(&NEXT, &position)?;
    }
    // A vector from before format 8 may stand for only the start of its text.
    let is_whole = |(stored, text): (Stored, &str)| {
        stored.values.0.len() > state.dimensions * size_of::<f32>() || parts::split(text, parts::WEIGHT_MAX).len() == 1
    };
    if has_next || (!matches!(rebuild, Some(Rebuild::Collecting { .. })) && searched.zip(text).is_some_and(is_whole)) {
        return state.set_waiting(tx, position, None);
    }
    let waiting = text.map(|text| match text.len() {
        0..=EMBEDDED_BYTES_MAX => Waiting { due: Some(tx.now()), ..Waiting::default() },
        _ => {
            let problem = format!("the text has over {EMBEDDED_BYTES_MAX} bytes");
            Waiting { due: None, refusals: Waiting::NEVER_SENT, problem }
        }
    });
    state.set_waiting(tx, position, waiting.as_ref())
}

/// Returns the name of the table's vector field, if it is among these canonical fields.
pub fn asked<'a>(table: &'a TableSchema, fields: &[String]) -> Option<&'a str> {
    let is_asked = |name: &&str| fields.iter().any(|it| matches!(field::split_first(it), (own, None) if own == *name));
    table.vector_field().filter(is_asked)
}

/// Adds a given vector to a record of the table in this section.
pub fn add(rows: &impl Read, field: &str, position: i64, data: &mut Data) -> Result<()> {
    let Some(stored) = rows.get_at(&VECTORS, &position)? else { return Ok(()) };
    // A value in the record is newer. It was written while the vector was not declared.
    data.entry(field).or_insert_with(|| values::to_json(&stored.values));
    Ok(())
}

/// Adds the vectors to the hits of a step, and drops the hits after the first that no longer fits on a page.
pub fn add_to_hits(rows: &impl Read, field: &str, hits: &mut Vec<Hit>) -> Result<()> {
    let mut bytes = 0;
    for mut hit in std::mem::take(hits) {
        if let Some(position) = rows.get_at(&index::ENTRIES, &index::entry_of_id(&hit.id))? {
            let mut data = stored::object(&hit.json)?;
            add(rows, field, position, &mut data)?;
            hit.json = Value::Object(data).to_string();
        }
        bytes += hit.json.len();
        hits.push(hit);
        if bytes > PAGE_BYTES {
            break;
        }
    }
    Ok(())
}
