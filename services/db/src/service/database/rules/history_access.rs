//! Decides whose history an end user may read.
//!
//! The rule is applied to the last state of each incarnation: the stored record, or the one that was deleted. Whoever
//! takes the id of a deleted record, or of one that it referred to, must not gain its history by that.

use super::permissions;
use crate::service::database::history;
use crate::service::database::integrity::fields::Data;
use crate::service::database::integrity::history_rows::{self, Action, Incarnation, STATE};
use crate::service::database::integrity::{marks, references};
use crate::service::database::limits::charge;
use crate::service::database::schema::{Schema, TableSchema};
use crate::service::query::budget::Budget;
use crate::service::query::related::{Operand, Related};
use crate::service::query::relations::Relations;
use crate::service::query::rule::User;
use crate::service::query::{ALWAYS, NEVER, Query};
use crate::service::record::document::Object;
use crate::service::record::stored;
use crate::service::table::part;
use sdk::prelude::*;
use serde_json::Value;
use service_support_query::syntax::Expr;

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
    let mut rule = permissions::resolved(rows, schema, user, (&table.name, &history.read), budget)?;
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
            rule = without_absences(rule, false, &existing_parents(rows, table, &data)?);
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
    Relations::within(rows, budget, |relations| relations.matches_object(&rule, Object::of_record(&id, &data)))
}

/// Returns the canonical names of a record's references whose targets exist.
fn existing_parents<'a>(rows: &impl Read, table: &'a TableSchema, data: &Data) -> Result<Vec<&'a str>> {
    let mut found = vec![];
    for (field, id) in references::changed(table, None, data) {
        let to = &table.references[field];
        found.extend(references::exists(rows, to, id)?.then_some(&*to.path));
    }
    Ok(found)
}

/// Returns the rule for a deleted record. Its deletion may have removed the records that kept a user out, such as a ban
/// or a private parent, so no test admits anybody because a related record is missing.
fn without_absences(rule: Query, is_negated: bool, parents: &[&str]) -> Query {
    let each = |parts: Vec<Query>| parts.into_iter().map(|part| without_absences(part, is_negated, parents)).collect();
    match rule {
        Expr::All(parts) => Expr::All(each(parts)),
        Expr::Any(parts) => Expr::Any(each(parts)),
        Expr::Not(inner) => Expr::Not(Box::new(without_absences(*inner, !is_negated, parents))),
        Expr::AnyItem(path, inner) => Expr::AnyItem(path, Box::new(without_absences(*inner, is_negated, parents))),
        test => {
            let is_reliable = match Related::of(&test) {
                None | Some(Related::Unmarked { .. }) => true,
                Some(Related::Parent(link, _)) => parents.contains(&&*link.path),
                Some(Related::Children(..) | Related::Member(_)) => !is_negated,
                Some(Related::Compared(left, _, right)) => is_known(left, parents) && is_known(right, parents),
            };
            match (is_reliable, is_negated) {
                (true, _) => test,
                (false, true) => ALWAYS,
                (false, false) => NEVER,
            }
        }
    }
}

fn is_known(operand: &Operand, parents: &[&str]) -> bool {
    match operand {
        Operand::Value(_) | Operand::Field(_) => true,
        Operand::Parent(link, _) => parents.contains(&&*link.path),
        Operand::Count(..) => false,
        Operand::Distance(inner, _) => is_known(inner, parents),
    }
}
