//! The `vector` of a table's definition, and what a change of it does to the stored vectors.

use super::shape::{LIST, TEXT};
use super::syntax::{bad, top_level};
use super::{Schema, Setter, TableSchema, is_required, names};
use crate::api::*;
use crate::service::index::indexed_names;
use crate::service::table::head::TableState;
use crate::service::vector::{self, Declaration, REFUSED, STATE, State, WAITING, Waiting};
use sdk::prelude::*;
use serde_json::Value;

const FORM: &str = "write { from = \"text\" }, or { field = \"embedding\", dimensions = 384 }";
/// One schema retries this many texts of a table, those with the fewest refusals first.
const RETRIED_MAX: usize = 500;

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct WrittenVector {
    from: Option<String>,
    field: Option<String>,
    dimensions: Option<i64>,
}

/// Parses the declaration of a table whose other parts have been parsed.
pub fn parse(place: &str, written: &Value, table: &TableSchema) -> Result<Declaration> {
    // A struct can also be read from a list, in which the check of the scope for `from` would not find it.
    if !written.is_object() {
        return Err(bad(place, FORM));
    }
    let (name, dimensions) = match WrittenVector::deserialize(written).map_err(|why| bad(place, why))? {
        WrittenVector { from: Some(name), field: None, dimensions: None } => (name, None),
        WrittenVector { from: None, field: Some(name), dimensions: Some(dimensions) } => {
            let dimensions = usize::try_from(dimensions).ok().filter(|it| (1..=DIMENSIONS_MAX).contains(it));
            let why = || bad(&format!("{place}.dimensions"), format!("must be from 1 to {DIMENSIONS_MAX}"));
            (name, Some(dimensions.ok_or_else(why)?))
        }
        _ => return Err(bad(place, FORM)),
    };
    top_level(place, &name)?;
    let field = table.declared.current(&name).to_string();
    if let Some(why) = other_use(table, &field).filter(|_| dimensions.is_some()) {
        return Err(bad(place, format!("{field} is stored beside the record, so it cannot {why}")));
    }
    Ok(Declaration { field, dimensions })
}

/// Names a part of the definition that needs the field to be in the record.
fn other_use(table: &TableSchema, field: &str) -> Option<&'static str> {
    let is_stamped = matches!(table.fields.get(field), Some(Setter::Creator | Setter::CreatedAt | Setter::UpdatedAt));
    let mut indexes = table.indexes.iter().map(|(name, _)| name).chain([&table.search]);
    let uses = [
        (indexes.any(|index| indexed_names(index).iter().any(|name| name == field)), "be indexed"),
        (table.json_schema.as_ref().is_some_and(|schema| is_required(schema, field)), "be required"),
        (table.declared.backfill.contains_key(field), "have a default or a backfill"),
        (table.references.contains_key(field), "be a reference"),
        (is_stamped, "be set to a user or a time"),
    ];
    uses.into_iter().find(|(is_used, _)| *is_used).map(|(_, why)| why)
}

/// Says why the field in `from` can have no text, if that is so.
pub fn problem(schema: &Schema, table: &TableSchema) -> Option<String> {
    let field = table.embedded_field()?;
    let named = names::look_up(schema, table, &top_level("", field).ok()?);
    let why = match named.problem {
        Some((problem, advice)) => problem + &advice,
        None if named.types & TEXT == 0 => format!("{field} is not declared as text"),
        None => return None,
    };
    Some(format!("tables.{}.vector.from: {why}", table.name))
}

/// Brings the vectors of the table in this section in line with its definition, and returns a warning if there is one.
pub fn align(tx: &mut Tx, schema: &Schema, table: &TableSchema, is_upgraded: bool) -> Result<Option<String>> {
    let mut kept = tx.get(&STATE)?;
    if let Some(state) = &mut kept {
        state.field = table.declared.current(&state.field).into();
    }
    if let Some(mut state) = kept.take_if(|state| table.vector != Some(declaration_of(state))) {
        if !state.is_embedded && state.count > 0 && !table.declared.dropped.contains(&state.field) {
            return keep_undeclared(tx, schema, table, state).map(Some);
        }
        state.clear(tx)?;
        tx.delete(&STATE)?;
    }
    let Some(Declaration { field, dimensions }) = table.vector.clone() else { return Ok(None) };
    let new =
        State { field, is_embedded: dimensions.is_none(), dimensions: dimensions.unwrap_or(0), ..State::default() };
    let mut state = kept.unwrap_or(new);
    if state.is_embedded {
        retry_refused(tx, &mut state)?;
    }
    if !state.is_declared || is_upgraded {
        state.is_declared = true;
        let records = TableState::load(tx)?.head.count;
        state.begin_pass(tx, records)?;
    }
    // The work has stopped if an earlier schema left the table out.
    vector::wake(tx)?;
    tx.put(&STATE, &state).map(|()| None)
}

/// Gives refused texts one more attempt, because the operator may have changed the model since they were given up.
fn retry_refused(tx: &mut Tx, state: &mut State) -> Result<()> {
    for (position, refused) in tx.scan_by(&WAITING, &REFUSED).before(&Waiting::NEVER_SENT).take(RETRIED_MAX)? {
        if refused.due.is_none() {
            let due = Some(tx.now());
            state.set_waiting(tx, position, Some(&Waiting { due, ..refused }))?;
        }
    }
    Ok(())
}

fn declaration_of(state: &State) -> Declaration {
    Declaration { field: state.field.clone(), dimensions: (!state.is_embedded).then_some(state.dimensions) }
}

/// Given vectors exist nowhere else, so only `dropped` deletes them. If the definition admits the field, they move into
/// their records, because the code of a release that is rolled back to may read them there.
fn keep_undeclared(tx: &mut Tx, schema: &Schema, table: &TableSchema, mut state: State) -> Result<String> {
    let place = format!("tables.{}.vector", table.name);
    let stored = format!("{} holds {} vectors of {} dimensions", state.field, state.count, state.dimensions);
    if table.vector.is_some() {
        let advice = format!("List it in `renamed`, or delete them with dropped = [{:?}]", state.field);
        return Err(bad(&place, format!("{stored}. {advice} and use another field")));
    }
    let is_admitted = names::look_up(schema, table, &top_level(&place, &state.field)?).types & LIST != 0;
    state.is_declared = false;
    state.pass = None;
    state.refused = 0;
    tx.delete_table(&WAITING);
    if is_admitted {
        state.begin_pass(tx, state.count)?;
    }
    tx.put(&STATE, &state)?;
    let fate =
        if is_admitted { "They are moving into their records" } else { "They are kept until it is in `dropped`" };
    Ok(format!("{place}: is not declared, but {stored}. {fate}"))
}
