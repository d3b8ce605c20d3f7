//! Walks the cascades of a record in steps, to find a `restrict` reference before a large deletion changes anything.

use super::references;
use super::schema::{OnDelete, Reference, Schema, TableSchema};
use super::transaction::READ_BUDGET;
use crate::api::{inner::*, *};
use crate::service::query::{find, merge};
use crate::service::table::part::Part;
use sdk::prelude::*;
use std::collections::BTreeSet;

/// The deepest cascade that a deletion follows in steps.
pub const DEPTH_MAX: usize = 32;

/// The stack of a depth-first walk: the path from the record to be deleted to the record whose referring records are
/// being visited.
#[derive(Default, Serialize, Deserialize)]
pub struct Survey(Vec<Visit>);

#[derive(Serialize, Deserialize)]
struct Visit {
    table: String,
    id: String,
    /// How many of the `cascade` references to this table have been walked completely.
    cascade: usize,
    /// The sort key of the last record that was visited in the current cascade.
    after: Bytes,
}

pub fn too_deep() -> Error {
    TRANSACTION_TOO_LARGE.because(format!("the cascades form a large cycle, or are over {DEPTH_MAX} levels deep"))
}

/// Fails if another record has a `restrict` reference to this record.
pub fn check_unrestricted(rows: &impl Read, schema: &Schema, table: &TableSchema, id: &str) -> Result<()> {
    for (child, field, reference) in schema.referrers(&table.name) {
        if reference.on_delete == OnDelete::Restrict
            && !references::referring(rows, (child, reference), id, 1, &mut { READ_BUDGET })?.is_empty()
        {
            return Err(references::still_referenced(table, child, field));
        }
    }
    Ok(())
}

/// Returns whether a `restrict` reference points to `table`, or to a table to which deletions from `table` cascade.
fn can_be_restricted(schema: &Schema, table: &str) -> bool {
    let (mut seen, mut waiting) = (BTreeSet::from([table]), vec![table]);
    while let Some(table) = waiting.pop() {
        for (child, _, reference) in schema.referrers(table) {
            match reference.on_delete {
                OnDelete::Restrict => return true,
                OnDelete::Cascade if seen.insert(&child.name) => waiting.push(&child.name),
                _ => {}
            }
        }
    }
    false
}

/// Returns the `cascade` references to `table` that can lead to a `restrict` reference. Other cascades cannot block the
/// deletion, so they are skipped.
fn cascades<'a>(schema: &'a Schema, table: &str) -> impl Iterator<Item = (&'a TableSchema, &'a Reference)> {
    let all = schema.referrers(table).into_iter().map(|(child, _, reference)| (child, reference));
    all.filter(|(child, reference)| reference.on_delete == OnDelete::Cascade && can_be_restricted(schema, &child.name))
}

impl Survey {
    pub fn of(table: &str, id: &str) -> Survey {
        Survey(vec![Visit { table: table.into(), id: id.into(), cascade: 0, after: Bytes::default() }])
    }

    pub fn is_done(&self) -> bool {
        self.0.is_empty()
    }

    /// Visits up to `count` records, and fails at the first one that a `restrict` reference protects.
    pub fn advance(&mut self, rows: &impl Read, schema: &Schema, count: usize) -> Result<()> {
        for _ in 0..count {
            let Some(visit) = self.0.last_mut() else { break };
            let Some((child, reference)) = cascades(schema, &visit.table).nth(visit.cascade) else {
                self.0.pop();
                continue;
            };
            let (section, query) = (rows.read_section(&child.name), find::equals(&reference.path, (*visit.id).into()));
            let request = StepRequest { after: visit.after.clone(), keys_only: true, ..Default::default() };
            let mut found = merge::here(&section, &Part::load(&section)?, request, &query, 1, &mut { READ_BUDGET })?;
            let Some((key, hit)) = found.hits.pop_first() else {
                (visit.cascade, visit.after) = (visit.cascade + 1, Bytes::default());
                continue;
            };
            visit.after = key;
            if self.0.iter().all(|visit| visit.table != child.name || visit.id != hit.id) {
                check_unrestricted(rows, schema, child, &hit.id)?;
                self.0.extend(Survey::of(&child.name, &hit.id).0);
            }
            if self.0.len() > DEPTH_MAX {
                return Err(too_deep());
            }
        }
        Ok(())
    }
}
