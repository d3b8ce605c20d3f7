//! Decides whose history an end user may read.
//!
//! The rule is applied to the last state of each incarnation: the stored record, or the one that was deleted. Whoever
//! takes the id of a deleted record, or of one that it referred to, must not gain its history by that.

use super::permissions;
use crate::service::database::history;
use crate::service::database::integrity::history_rows::{self, Action, Incarnation, STATE};
use crate::service::database::integrity::marks;
use crate::service::database::limits::charge;
use crate::service::database::schema::{Schema, TableSchema};
use crate::service::query::budget::Budget;
use crate::service::query::rule::User;
use crate::service::record::document::Object;
use crate::service::record::stored;
use crate::service::table::part;
use sdk::prelude::*;
use serde_json::Value;

pub fn allows(
    rows: &impl Read,
    schema: &Schema,
    user: &User,
    (table, incarnation): (&TableSchema, &Incarnation),
    budget: &mut Budget,
) -> Result<bool> {
    let Some(history) = &table.history else { return Ok(false) };
    let (section, (id, created)) = (rows.read_section(&table.name), incarnation);
    let stored = part::record(&section, id)?;
    let newest = match &stored {
        Some(record) => (id.clone(), record.created),
        None => history_rows::latest(&section, id)?.map_or_else(|| incarnation.clone(), |((newest, _), _)| newest),
    };
    // An incarnation that has been brought back belongs to the record that it has become.
    let is_continued = history_rows::continues(&section, &newest, *created)?;
    let data = match stored.filter(|_| is_continued) {
        Some(record) => {
            charge(budget, &record)?;
            stored::object(&record.json)?
        }
        None => {
            let last = history_rows::latest(&section, if is_continued { &newest } else { incarnation })?;
            let Some(((_, version), entry)) = last.filter(|(_, entry)| entry.action == Action::Delete) else {
                return Ok(false);
            };
            budget.spend(1, entry.old.len())?;
            let mut data = section.get_or_default(&STATE)?.fields(&entry, version, &entry.old)?;
            let usurped = history::usurped(rows, table, &entry, &data)?;
            data.retain(|name, _| !usurped.contains(&name.as_str()) && name != "id");
            data
        }
    };
    // A large cascade may have deleted the ban that guarded one of its records.
    for cascade in marks::removing(rows, schema, &table.name)? {
        if cascade.includes(rows, table, id, &data)? {
            return Ok(false);
        }
    }
    // No record has the empty id, so nothing refers to it.
    let id = Value::from(if is_continued { id.as_str() } else { "" });
    permissions::allows(rows, schema, user, (&table.name, &history.read), Object::of_record(&id, &data), budget)
}
