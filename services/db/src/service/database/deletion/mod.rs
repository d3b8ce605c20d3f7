//! `DeleteWhere`, which deletes any number of records in steps. Each step is a small transaction.
//!
//! A record whose cascade does not fit into one step is deleted by [`cascade`], under the id of the deletion. The search
//! for more records goes on when that has ended.

pub mod cascade;
pub mod erasure;
pub mod user_erasure;

use super::conversion::guard;
use super::integrity::deletion_rows::{DELETIONS, Deletion, KEPT_MAX, all, save};
use super::integrity::marks::Cascade;
pub use super::integrity::marks::STEP_PAUSE;
use super::integrity::references::Plan;
use super::integrity::{marks, misfits, references};
use super::limits::{self, READ_BUDGET};
use super::rules::conditions;
use super::schema::{OnDelete, Schema, Setter, TableSchema, catalog};
use super::transaction::Transaction;
use crate::api::inner::*;
use crate::api::*;
use crate::service::query::budget::Budget;
use crate::service::query::related::Related;
use crate::service::query::relations::Relations;
use crate::service::query::{Query, find};
use crate::service::record::field;
use crate::service::record::stored::Record;
use crate::service::table::head::TableState;
use crate::service::table::part::{self, Part};
use cascade::STEP_RECORDS;
use sdk::prelude::*;
use service_support_common::test_limits::Limit;
use service_support_query::syntax::Expr;
use std::time::Duration;

/// The limit on the total size of the index entries of the records that one step changes. A step that changes only one
/// record is exempt.
const STEP_ENTRIES_BYTES: usize = 1 << 20;
/// After this many records are deleted, the rest are found by a table scan that keeps its position. A query starts from
/// the beginning in every step, so the storage engine has to skip all the rows deleted so far.
const SEARCHED_MAX: Limit<i64> = Limit { normal: 50_000, in_tests: 16 };
/// How often a deletion looks whether the restore or the upgrade for which it waits has finished.
const WAIT_PAUSE: Duration = Duration::from_secs(1);
/// What one step may read of related records. It ends when it has used a tenth of that.
const RELATED: Budget = Budget { rows: 20_000, bytes: 32 << 20 };
const RUNNING_MAX: usize = 10;

impl Deletion {
    fn condition(&self, schema: &Schema) -> Result<Query> {
        conditions::of_deletion(schema, &self.status.table, &self.query, &self.params, self.began)
    }
}

/// Refuses a schema under which the query of a running deletion would match other records.
pub fn check_schema(tx: &Tx, old: &Schema, new: &Schema) -> Result<()> {
    let changes = |it: &Deletion| matches!((it.condition(old), it.condition(new)), (Ok(old), Ok(new)) if old != new);
    if all(tx)?.iter().any(|deletion| !deletion.status.done && changes(deletion)) {
        return Err(TABLE_IN_USE.because("the query of a deletion uses a field that would change: wait for it"));
    }
    Ok(())
}

/// Ends the running deletions of a table that is being dropped. No other table refers to it.
pub fn cancel(tx: &mut Tx, schema: &Schema, table: &str) -> Result<()> {
    let outcome = cascade::refused(NO_TABLE.because("the table was dropped"));
    for cascade in marks::running(tx)?.iter().filter(|cascade| cascade.table == table) {
        cascade::end(tx, schema, cascade, &outcome)?;
    }
    for mut deletion in all(tx)? {
        if !deletion.status.done && table == deletion.status.table {
            (deletion.status.done, deletion.status.failure) = (true, outcome.detail.clone());
            save(tx, &deletion, STEP_PAUSE)?;
        }
    }
    Ok(())
}

/// Continues the deletions that were running when the backup of a restored database was taken.
pub fn resume(tx: &mut Tx) -> Result<()> {
    for Deletion { status, .. } in all(tx)?.iter().filter(|deletion| !deletion.status.done) {
        marks::continue_after(tx, &status.id, STEP_PAUSE)?;
    }
    marks::resume(tx)
}

pub fn delete_where(tx: &mut Tx, mut req: DeleteWhereRequest) -> Result<DeleteWhereResponse> {
    if req.query.trim().is_empty() {
        return Err(BAD_QUERY.because("query: must not be empty. To delete every record, give exists(id)"));
    }
    let schema = catalog::load_for(tx, &req.table)?;
    let table = catalog::defined(tx, &schema, &req.table)?.name.clone();
    guard::check_write(tx, &table, req.migration)?;
    let warnings = conditions::check_deletion(tx, &schema, &table, &mut req)?;
    let until = TableState::load(&tx.read_section(&table))?.head.version;
    let (status, began) = (DeletionStatus::default().id(tx.new_id()).table(table), tx.now());
    let (query, params) = (req.query, req.params);
    let mut deletion = Deletion { status, began, query, params, until, scanned: None, opened: vec![], survey: vec![] };
    step(tx, &schema, &mut deletion, req.on_behalf_of.clone())??;
    let DeletionStatus { id, deleted, done, .. } = deletion.status.clone();
    if done {
        return Ok(DeleteWhereResponse { id: String::new(), deleted, done, warnings });
    }
    let (ended, running): (Vec<_>, Vec<_>) = all(tx)?.into_iter().map(|it| it.status).partition(|status| status.done);
    if running.len() >= RUNNING_MAX {
        return Err(FULL.because(format!("a database runs at most {RUNNING_MAX} deletions at once")));
    }
    if let Some(oldest) = ended.first().filter(|_| ended.len() + running.len() >= KEPT_MAX) {
        tx.delete_at(&DELETIONS, &oldest.id)?;
        tx.delete_at(&marks::ON_BEHALF_OF, &oldest.id)?;
    }
    marks::store_on_behalf_of(tx, &id, &req.on_behalf_of)?;
    save(tx, &deletion, STEP_PAUSE).map(|()| DeleteWhereResponse { id, deleted, done, warnings })
}

pub fn delete_more(tx: &mut Tx, DeleteMoreRequest { id, .. }: DeleteMoreRequest) -> Result<Done> {
    if tx.get(&catalog::RESTORE)?.is_some() {
        return marks::continue_after(tx, &id, WAIT_PAUSE).map(|()| Done {});
    }
    let (schema, mut outcome) = (catalog::load(tx)?, None);
    if let Some(cascade) = marks::running(tx)?.into_iter().find(|cascade| cascade.id == id) {
        outcome = cascade::advance(tx, &schema, cascade)?;
        if outcome.is_none() {
            return marks::continue_after(tx, &id, STEP_PAUSE).map(|()| Done {});
        }
    }
    let Some(mut deletion) = tx.get_at(&DELETIONS, &id)? else { return Ok(Done {}) };
    match outcome {
        Some(outcome) if outcome.reason.is_empty() => deletion.status.deleted += i64::from(outcome.version > 0),
        Some(refused) => (deletion.status.done, deletion.status.failure) = (true, refused.detail),
        None => {
            let on_behalf_of = marks::on_behalf_of(tx, &id)?;
            if let Err(refusal) = step(tx, &schema, &mut deletion, on_behalf_of)? {
                (deletion.status.done, deletion.status.failure) = (true, refusal.detail);
            }
        }
    }
    save(tx, &deletion, STEP_PAUSE).map(|()| Done {})
}

/// Runs one step of a deletion. The inner error is the refusal that ends the deletion. The writes that the step made
/// before that refusal are safe to commit.
fn step(tx: &mut Tx, schema: &Schema, deletion: &mut Deletion, on_behalf_of: String) -> Result<Result<()>> {
    (deletion.opened, deletion.survey) = (vec![], vec![]);
    let transaction = Transaction::new(schema, None).on_behalf_of(on_behalf_of);
    let mut step = Step { schema, deletion, transaction, entries_bytes: 0, is_writing: false };
    let next = match step.run(tx) {
        Ok(()) => Ok(()),
        Err(error) if error.is_refusal() && !step.is_writing => Err(limits::explained(error, false)),
        Err(error) => return Err(error),
    };
    step.transaction.finish(tx).map(|()| next)
}

/// Returns whether the query tests a field that an `unset` reference changes. The deletion could then make more records
/// match: deleting the folders without a parent leaves their children without a parent. Such a deletion therefore skips
/// every record that has changed since it began.
fn is_changed_by_unset(table: &TableSchema, query: &Query) -> bool {
    let compares_fields = query.contains(&|part| matches!(Related::of(part), Some(Related::Compared(..))));
    let tests = |path: &str| query.contains(&|part| matches!(part, Expr::Is(is) if field::path_of(&is.field) == path));
    let tests_time = table.fields.iter().any(|(name, setter)| matches!(setter, Setter::UpdatedAt) && tests(name));
    table
        .references
        .values()
        .any(|to| to.on_delete == OnDelete::Unset && (compares_fields || tests_time || tests(&to.path)))
}

struct Step<'a> {
    schema: &'a Schema,
    deletion: &'a mut Deletion,
    transaction: Transaction<'a>,
    entries_bytes: usize,
    /// Whether the changes for one record and its cascades are only partly written. An error must then roll back the
    /// whole command.
    is_writing: bool,
}

impl<'a> Step<'a> {
    fn run(&mut self, tx: &mut Tx) -> Result<()> {
        let table = catalog::defined(tx, self.schema, &self.deletion.status.table)?;
        let (query, mut related) = (self.deletion.condition(self.schema)?, RELATED);
        let (until, spares_changed) = (self.deletion.until, is_changed_by_unset(table, &query));
        let is_due = |record: &Record| (if spares_changed { record.version } else { record.created }) <= until;
        let (records, is_last) = self.candidates(&tx.read_section(&table.name), &query, is_due)?;
        for Record { id, created, .. } in records {
            if related.rows < RELATED.rows / 10 * 9 || related.bytes < RELATED.bytes / 10 * 9 {
                return Ok(());
            }
            // An earlier cascade of this step may have deleted or changed the record.
            if let Some(record) = part::record(&tx.read_section(&table.name), &id)?
                && is_due(&record)
                && Relations::within(&*tx, &mut related, |relations| relations.matches(&query, &record.document()?))?
            {
                if !self.delete(tx, table, record)? {
                    return Ok(());
                }
                self.deletion.status.deleted += 1;
            }
            self.deletion.scanned = self.deletion.scanned.map(|_| created);
        }
        self.deletion.status.done = is_last;
        Ok(())
    }

    /// Returns the next batch of records that may match, and whether it is the last batch.
    fn candidates(
        &mut self,
        rows: &View,
        query: &Query,
        is_due: impl Fn(&Record) -> bool,
    ) -> Result<(Vec<Record>, bool)> {
        let until = self.deletion.until;
        if self.deletion.scanned.is_none() && self.deletion.status.deleted < SEARCHED_MAX.get() {
            match find::records(rows, &Part::load(rows)?, query, STEP_RECORDS.get(), &mut { READ_BUDGET }) {
                Ok(found) if found.len() < STEP_RECORDS.get() || found.iter().any(&is_due) => {
                    let is_last = found.len() < STEP_RECORDS.get();
                    return Ok((found.into_iter().filter(is_due).collect(), is_last));
                }
                Err(error) if !error.is(&NEEDS_INDEX) => return Err(error),
                _ => {}
            }
        }
        let mut records = misfits::batch(rows, *self.deletion.scanned.get_or_insert(0))?;
        let is_last = misfits::continues(rows, &records)?.is_none_or(|last| last >= until);
        records.retain(|record| record.created <= until);
        Ok((records, is_last))
    }

    /// Deletes a record with its cascades and returns true, or returns false if the step must end before that.
    fn delete(&mut self, tx: &mut Tx, table: &'a TableSchema, record: Record) -> Result<bool> {
        let (id, room) = (record.id.clone(), STEP_RECORDS.get() - self.transaction.changed);
        let plan = limits::charge(&mut self.transaction.budget, &record)
            .and_then(|()| references::plan(tx, self.schema, (table, record), room, &mut self.transaction.budget))
            .and_then(|plan| self.reserve(tx, &plan).map(|()| plan));
        match plan {
            Ok(plan) => self.carry_out(tx, plan).map(|()| true),
            Err(error) if !limits::is_too_large(&error) => Err(error),
            Err(_) if self.transaction.changed > 0 => Ok(false),
            Err(_) => self.begin_cascade(tx, table, id).map(|()| false),
        }
    }

    /// Fails if the changes in `plan` would exceed the limits of this step. Without this check, a command that changes
    /// too much would be refused as a whole.
    fn reserve(&mut self, tx: &Tx, plan: &Plan) -> Result<()> {
        self.entries_bytes += plan.entries_bytes(tx)?;
        if self.transaction.changed + plan.records() > 1 && self.entries_bytes > STEP_ENTRIES_BYTES {
            return Err(limits::too_large("bytes"));
        }
        self.transaction.check_room(plan)
    }

    fn carry_out(&mut self, tx: &mut Tx, plan: Plan<'a>) -> Result<()> {
        self.is_writing = true;
        self.transaction.carry_out(tx, plan)?;
        self.is_writing = false;
        Ok(())
    }

    fn begin_cascade(&mut self, tx: &mut Tx, table: &TableSchema, root: String) -> Result<()> {
        let (id, table) = (self.deletion.status.id.clone(), table.name.clone());
        Cascade { id, is_part_of_query: true, table, root, ..Default::default() }.begin(tx, self.schema)
    }
}
