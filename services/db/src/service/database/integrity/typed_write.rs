//! Applies the field types of a table to a write: it checks the names, and turns integer ids into text.

use super::fields::Data;
use crate::api::*;
use crate::service::database::schema::{Schema, TableSchema, catalog, shape, typed_values};
use crate::service::table::head::TableState;
use crate::service::table::part;
use sdk::prelude::*;
use service_support_query::field_types::FieldType;
use std::borrow::Cow;
use std::collections::BTreeSet;
use wire::BadField;

/// An error lists this many undeclared fields, and this much of each name.
const LISTED_MAX: usize = 100;
const NAME_BYTES_MAX: usize = 256;

const ID_ATTEMPTS: u32 = 32;

/// Accepts a number as the `id` of a record, if the table has integer ids. Later checks report a missing table.
pub fn id_as_text(rows: &impl Read, write: &mut Write) {
    if let Some(id) = write.record.0.get_mut("id").filter(|id| id.is_number())
        && let Ok(schema) = catalog::load(rows)
        && catalog::defined(rows, &schema, &write.table).is_ok_and(TableSchema::has_integer_ids)
    {
        typed_values::id_as_text(id);
    }
}

/// Returns an unused id for a new record, if its table has integer ids.
///
/// The id is the time in microseconds plus the table's version, so it rises even while the clock stands still. Unlike a
/// counter, it does not repeat after a restore, and no caller can use it up by choosing a large id.
pub fn integer_id(rows: &impl Read, schema: &Schema, table: &str) -> Result<Option<String>> {
    let Some(table) = catalog::defined(rows, schema, table).ok().filter(|table| table.has_integer_ids()) else {
        return Ok(None);
    };
    let section = rows.read_section(&table.name);
    let base = rows.now().0 / 1000 + TableState::load(&section)?.head.version;
    // The steps double, so that a run of ids which callers have chosen costs few reads.
    for id in (0..ID_ATTEMPTS).map(|attempt| (base + (1_i64 << attempt)).to_string()) {
        if part::record(&section, &id)?.is_none() {
            return Ok(Some(id));
        }
    }
    Err(ALREADY_EXISTS.because("id: the generated ids are taken: try again"))
}

/// Returns a write with the names and values that are stored. `readable` returns the stored record if the caller may
/// read it.
pub fn prepare<'a, 'b>(
    table: &TableSchema,
    given: &'a Write,
    mut readable: impl FnMut() -> Result<Option<&'b Data>>,
) -> Result<Cow<'a, Write>> {
    let mut write = table.declared.write(given, &mut readable)?;
    if write.record.0.iter().any(|(name, value)| table.is_numeric_id(name, value)) {
        table.ids_as_text(&mut write.to_mut().record.0);
    }
    let operands = [&write.record, &write.increment, &write.add, &write.remove];
    let named = operands.into_iter().flat_map(|fields| fields.0.keys()).chain(&write.unset);
    let mut unknown: Vec<&String> = named.filter(|name| table.refuses_name(name)).collect();
    // A record can hold a field of an earlier schema, which may be saved back unchanged or removed.
    if !unknown.is_empty()
        && let Some(stored) = readable()?
    {
        unknown.retain(|name| match (stored.get(*name), write.record.0.get(*name)) {
            (None, _) => true,
            (Some(held), Some(value)) => held != value,
            (Some(_), None) => !write.unset.contains(*name),
        });
    }
    let mut bad: Vec<BadField> =
        unknown.into_iter().take(LISTED_MAX).map(|name| undeclared(table, &table.types.record, name, name)).collect();
    for (field, value) in write.record.0.iter().chain(&write.add.0).chain(&write.remove.0) {
        let mut nested = table.undeclared_inside(field, value);
        if !nested.is_empty()
            && let Some(held) = readable()?.and_then(|stored| stored.get(field))
        {
            let held = BTreeSet::from_iter(table.undeclared_inside(field, held).into_iter().map(|it| it.entry));
            nested.retain(|it| !held.contains(&it.entry));
        }
        let listed = nested.iter().take(LISTED_MAX - bad.len());
        bad.extend(listed.map(|it| undeclared(table, it.object, it.name, &it.path)));
    }
    let Some(first) = bad.first() else { return Ok(write) };
    let error = INVALID_RECORD.because(format!("{}: {}", first.field, first.problem));
    Err(error.with_failed_at(|failed_at| failed_at.fields = bad))
}

/// Describes a `name` that an `object` lacks. `path` leads to it from the record.
fn undeclared(table: &TableSchema, object: &FieldType, name: &str, path: &str) -> BadField {
    // The caller may be an end user, so only a name that they have nearly written themselves is revealed.
    let advice = match shape::nearest(name, object.fields().map(|(name, _)| name), 1) {
        _ if path == name && name.contains('.') => ". A write takes top-level names, so send the whole object".into(),
        Some(meant) => format!(". Did you mean {meant}?"),
        None => String::new(),
    };
    BadField {
        field: path[..path.floor_char_boundary(NAME_BYTES_MAX)].into(),
        keyword: "additionalProperties".into(),
        problem: format!("{} declares no such field{advice}", table.name),
    }
}
