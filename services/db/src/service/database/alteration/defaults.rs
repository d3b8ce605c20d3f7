//! Brings the defaults of a JSON Schema to the records that are already stored.

use crate::service::database::integrity::fields::Data;
use crate::service::database::integrity::misfits;
use crate::service::database::schema::TableSchema;
use crate::service::database::schema::declared::BACKFILL_BYTES_MAX;
use crate::service::database::schema::syntax::bad;
use crate::service::index::{State, definition, postings};
use crate::service::record::{field, stored};
use crate::service::table::part::Part;
use sdk::prelude::*;
use serde_json::Value;
use service_event::fields::FieldChange;
use service_support_query::field_types::FieldType;

/// What a new schema may read to find out that no record lacks a field of a unique index.
const SCAN_ROWS: usize = 20_000;
const SCAN_BYTES: usize = 16 << 20;

/// A default, with the names that lead to its field.
type Placed<'a> = (Vec<String>, &'a Value);

/// Returns the changes for the defaults that `old` did not apply to stored records. `filled` has the new top-level
/// backfills, and loses the defaults that would needlessly disturb a unique index. `rows` is the table's section.
pub fn changes(
    rows: &impl Read,
    old: Option<&TableSchema>,
    table: &TableSchema,
    filled: &mut Data,
) -> Result<Vec<FieldChange>> {
    let (part, mut changes) = (Part::load(rows)?, vec![]);
    if part.count == 0 {
        return Ok(changes);
    }
    let place = format!("tables.{}.schema", table.name);
    let applied = old.map(|old| paths(old, table)).unwrap_or_default();
    let mut bytes = 0;
    for (path, value) in all(&table.types.record) {
        let Some((name, outer)) = path.split_last() else { continue };
        let is_new = if outer.is_empty() { filled.contains_key(name) } else { !applied.contains(&path) };
        if !is_new {
            continue;
        }
        bytes += value.to_string().len();
        let mut enforced = part.indexes.iter().filter(|index| index.unique && index.state == State::Ready);
        if let Some(index) = enforced.find(|index| is_indexed(&index.field, &path)) {
            if !is_never_missing(rows, old, outer, name)? {
                let why = format!(
                    "giving stored records the default of {} could break the unique index {}. First fill the field with \
                     a migration, and make it required",
                    path.join("."),
                    index.field
                );
                return Err(bad(&place, why));
            }
            filled.retain(|other, _| !outer.is_empty() || other != name);
        } else if !outer.is_empty() {
            let field = JsonObject(Data::from_iter([(name.clone(), value.clone())]));
            changes.push(FieldChange::FillWithin(outer.to_vec(), field));
        }
    }
    if bytes > BACKFILL_BYTES_MAX {
        return Err(bad(&place, format!("new defaults for stored records have at most {BACKFILL_BYTES_MAX} bytes")));
    }
    Ok(changes)
}

/// Returns the defaults within an object. That of a field comes before those within it.
fn all(object: &FieldType) -> Vec<Placed<'_>> {
    let mut found = vec![];
    for (name, field) in object.fields() {
        found.extend(field.default.as_ref().map(|value| (vec![name.to_string()], value)));
        for (mut path, value) in all(field) {
            path.insert(0, name.into());
            found.push((path, value));
        }
    }
    found
}

/// Returns the paths of the defaults of `old`, under the names that they have in `table`.
fn paths(old: &TableSchema, table: &TableSchema) -> Vec<Vec<String>> {
    let current = |(mut path, _): Placed| {
        path[0] = table.declared.current(&path[0]).into();
        path
    };
    all(&old.types.record).into_iter().map(current).collect()
}

/// Whether the entries of an index depend on the value that these names lead to.
pub fn is_indexed(index: &str, names: &[String]) -> bool {
    let paths = if field::is_search(index) { postings::fields(index) } else { definition::paths(index) };
    paths.iter().any(|path| {
        let own = std::iter::successors(Some(field::split_first(path)), |(_, rest)| rest.map(field::split_first));
        own.zip(names).all(|((own, _), name)| own == **name)
    })
}

/// Whether it is certain that every stored object at `outer` has the field `name`.
fn is_never_missing(rows: &impl Read, old: Option<&TableSchema>, outer: &[String], name: &str) -> Result<bool> {
    let object = old.and_then(|old| outer.iter().try_fold(&old.types.record, |object, name| object.field(name)));
    let is_required = object.and_then(|object| object.field(name)).is_some_and(|field| field.is_required);
    let checked = rows.get_or_default(&misfits::PROGRESS)?;
    if is_required && checked.unchecked == 0 && checked.misfit_count == 0 {
        return Ok(true);
    }
    let records = stored::batch(rows, 0, SCAN_ROWS, SCAN_BYTES)?;
    for record in &records {
        let data = stored::object(&record.json)?;
        let object = outer.iter().try_fold(&data, |object, name| object.get(name)?.as_object());
        if object.is_some_and(|object| !object.contains_key(name)) {
            return Ok(false);
        }
    }
    Ok(misfits::continues(rows, &records)?.is_none())
}
