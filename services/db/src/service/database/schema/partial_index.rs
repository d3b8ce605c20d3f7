//! The `where` of a unique index in a table's definition.

use super::{OnDelete, Setter, TableSchema};
use crate::api::BAD_SCHEMA;
use crate::service::index::condition::Condition;
use crate::service::index::{FieldIndex, definition};
use crate::service::record::field::{self, Function};
use sdk::prelude::*;
use service_support_query::field_types::{FieldType, Kind};

/// The condition is stored in the table's state, which every call reads.
const CONDITION_BYTES_MAX: usize = 512;

/// Returns the name of a partial index. It spells out the fields' types, so the index is built again if they change.
pub fn name(table: &mut TableSchema, keys: &str, is_unique: bool, written: &str) -> Result<String> {
    let bad = |why: &str| BAD_SCHEMA.because(format!("the `where` of the index {keys} {why}"));
    let invalid = |error: Error| bad(&format!("must compare fields with constants: {}", error.detail));
    if !is_unique {
        return Err(bad("needs unique = true"));
    }
    if written.len() > CONDITION_BYTES_MAX {
        return Err(bad(&format!("has over {CONDITION_BYTES_MAX} bytes")));
    }
    let mut quoted = None;
    let text = Condition::parse(written.trim()).map_err(invalid)?.with_fields(|field, values| {
        let field = table.declared.field(field);
        let is_typed = values.iter().any(|value| !value.is_null());
        match table.type_at(&field).map(FieldType::kind).filter(|_| is_typed && field::function(&field).is_none()) {
            Some(Kind::Time | Kind::Date) => Function::Instant.of(&field),
            Some(Kind::IntegerId) => Function::Integer.of(&field),
            Some(Kind::Integer | Kind::Number | Kind::Boolean) if values.iter().any(|value| value.is_string()) => {
                quoted = Some(field.clone());
                field
            }
            _ => field,
        }
    });
    if let Some(field) = quoted {
        let problem = bad(&format!("compares {field} with text: remove the quotes")).detail;
        table.problems.push(format!("tables.{}: {problem}", table.name));
    }
    for path in Condition::parse(&text).map_err(invalid)?.paths() {
        let (name, rest) = field::split_first(&path);
        if table.references.contains_key(&*name) && rest.is_some() {
            return Err(bad(&format!("cannot test {path}, which is a field of another record")));
        }
        if is_changed_by_cascades(table, &name) {
            return Err(bad(&format!("cannot test {name}, because deleting another record can change it")));
        }
    }
    Ok(definition::partial(keys, &text))
}

/// A cascade could not be completed if it moved a record into an index, so no condition may test such a field.
fn is_changed_by_cascades(table: &TableSchema, name: &str) -> bool {
    table.references.get(name).is_some_and(|to| to.on_delete == OnDelete::Unset)
        || matches!(table.fields.get(name), Some(Setter::UpdatedAt))
}

/// Refuses a definition whose cascades a replaced index could block, since that holds until its successor is ready.
pub fn check_replaced(table: &TableSchema, indexes: &[FieldIndex]) -> Result<()> {
    for index in indexes {
        let Some(text) = definition::split(&index.field).1 else { continue };
        let mut names = Condition::parse(text)?.paths().into_iter().map(|path| field::first_name(&path));
        if let Some(name) = names.find(|name| is_changed_by_cascades(table, name)) {
            return Err(BAD_SCHEMA.because(format!(
                "tables.{}: the replaced index {} still tests {name}. Replace the index first, and change the field \
                 once the new index is ready",
                table.name, index.field
            )));
        }
    }
    Ok(())
}
