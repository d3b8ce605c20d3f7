//! Deletes a record whose cascade does not fit into one transaction. The deletion changes nothing, or completes.
//!
//! It walks the records that refer to the root depth first, in steps, and stores its stack between them.
//!
//! | Pass | Work |
//! |---|---|
//! | `Mark` | [Marks](crate::service::database::integrity::marks) the records. From then on no write can change what belongs to the cascade. |
//! | `Check` | Refuses the deletion for a `restrict` reference from outside, or a reference that cannot be unset. |
//! | `Remove` | Deletes each record after those that refer to it, and the root last. Nothing can refuse this pass. |
//!
//! Except within a cycle, every step leaves all references intact. Readers therefore need not know of it, unless
//! their [rule](crate::service::database::rules::permissions) could admit more records once some are gone.

use crate::api::inner::*;
use crate::api::*;
use crate::service::database::events::Events;
use crate::service::database::history::removal;
use crate::service::database::integrity::fields::Data;
use crate::service::database::integrity::marks::{Cascade, Pass};
use crate::service::database::integrity::references::{Plan, Position};
use crate::service::database::integrity::{marks, references};
use crate::service::database::schema::{OnDelete, Reference, Schema, Setter, TableSchema, catalog};
use crate::service::database::transaction::Transaction;
use crate::service::index::definition;
use crate::service::query::rule::User;
use crate::service::record::stored::{self, Record};
use crate::service::table::head::{DROPPED_FOR, TableState};
use crate::service::table::part;
use sdk::prelude::*;
use service_support_common::test_limits::Limit;

/// The path from the root to the record that is being visited, by the id of the cascade and the depth.
pub static STACK: Table<(String, i64), Visit> = Table::new("cascade_stack");
/// How the cascade of each `Delete` has ended. It is kept for as long as the call may be retried.
pub static OUTCOMES: Table<String, CascadeOutcome> = Table::new("cascade_outcomes").expiring_with_grace();
/// The running cascades that erase their records, by id.
pub static ERASING: Table<String, Eraser> = Table::new("cascade_erasures");
/// The erasures by their time, table and id, so that a restore can list those that it undoes. That of a deleted user is
/// here only if a history had their deleted record, because a restore finds a stored record without a user by itself.
pub static ERASED: Table<(i64, (String, String)), ()> = Table::new("erased");

/// What has asked for an erasure.
#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
pub enum Eraser {
    Call,
    DeletedUser,
}

/// The most records that one step changes. Tests use few, so that small deletions take many steps.
pub const STEP_RECORDS: Limit<usize> = Limit { normal: 200, in_tests: 8 };
/// The most reads of one step.
const STEP_READS: Limit<usize> = Limit { normal: 1000, in_tests: 16 };
/// A step ends once the records that it has read and the index entries that it has changed reach this size.
const STEP_BYTES: usize = 512 << 10;

#[derive(Default, Serialize, Deserialize)]
pub struct Visit {
    table: String,
    id: String,
    /// The table and the field of the reference that is being followed. References are followed in sorted order.
    reference: (String, String),
    position: Position,
    /// [`Cascade::moves`] when the walk began to follow this reference.
    moves: u64,
}

/// Runs one step of a cascade, and returns its outcome if it has ended.
pub fn advance(tx: &mut Tx, schema: &Schema, cascade: Cascade) -> Result<Option<CascadeOutcome>> {
    let transaction = Transaction::new(schema, Some(User { id: cascade.user.clone(), ..Default::default() }));
    let transaction = transaction.on_behalf_of(marks::on_behalf_of(tx, &cascade.id)?);
    let transaction = transaction.step_of(cascade.id.clone(), tx.get_at(&ERASING, &cascade.id)?.is_some());
    let mut walk = Walk { schema, cascade, transaction, stack: vec![], reads: 0, bytes: 0 };
    let outcome = match walk.run(tx) {
        Err(error) if error.is_refusal() && walk.cascade.pass != Pass::Remove => Some(refused(error)),
        version => version?.map(|version| CascadeOutcome { done: true, version, ..Default::default() }),
    };
    let Walk { mut cascade, transaction, stack, .. } = walk;
    transaction.finish(tx)?;
    if let Some(outcome) = outcome {
        return end(tx, schema, &cascade, &outcome).map(|()| Some(outcome));
    }
    for visit in stack {
        tx.put_at(&STACK, &(cascade.id.clone(), cascade.depth), &visit)?;
        cascade.depth += 1;
    }
    cascade.save(tx).map(|()| None)
}

pub fn refused(error: Error) -> CascadeOutcome {
    CascadeOutcome { done: true, version: 0, reason: error.reason.to_string(), detail: error.detail }
}

pub fn end(tx: &mut Tx, schema: &Schema, cascade: &Cascade, outcome: &CascadeOutcome) -> Result<()> {
    if cascade.depth > 0 {
        tx.delete_range(&STACK, &(cascade.id.clone(), 0), &(cascade.id.clone(), cascade.depth));
    }
    if let Some(eraser) = tx.get_at(&ERASING, &cascade.id)? {
        tx.delete_at(&ERASING, &cascade.id)?;
        if outcome.reason.is_empty() {
            erase_remains(tx, schema, (&cascade.table, &cascade.root), eraser)?;
        }
    }
    if !cascade.is_part_of_query {
        tx.delete_at(&marks::ON_BEHALF_OF, &cascade.id)?;
        tx.put_at_until(&OUTCOMES, &cascade.id, outcome, tx.now().plus(DROPPED_FOR))?;
    }
    cascade.forget(tx, schema)
}

/// Erases what the deleted records with this id have left in histories and events.
pub fn erase_remains(tx: &mut Tx, schema: &Schema, (table, id): (&str, &str), eraser: Eraser) -> Result<()> {
    if eraser == Eraser::Call {
        list_erasure(tx, table, id)?;
    }
    let last = TableState::load(&tx.read_section(table))?.head.version;
    removal::begin_purge(tx, schema, &(table.into(), (id.into(), last)), 0)?;
    let mut events = Events::new("");
    events.erase(tx, schema, (table, id), 0..=last)?;
    events.publish(tx)
}

pub fn list_erasure(tx: &mut Tx, table: &str, id: &str) -> Result<()> {
    tx.put_at(&ERASED, &(tx.now().0, (table.into(), id.into())), &())
}

pub fn outcome(view: &View, req: AwaitCascadeRequest) -> Result<CascadeOutcome> {
    catalog::load(view)?;
    if marks::running(view)?.iter().any(|cascade| cascade.id == req.id) {
        return Ok(CascadeOutcome::default());
    }
    view.get_at(&OUTCOMES, &req.id)?.ok_or_else(|| NO_DATABASE.because("the database was replaced during the deletion"))
}

/// Keeps the outcome of a cascade for as long as the request id of its deletion.
pub fn retain(tx: &mut Tx, retained: &sdk::retain::Retained) -> Result<Vec<String>> {
    let reply = retained.reply_of::<ApplyErasureRequest>()?.filter(|reply| reply.versions.is_empty());
    if let Some(id) = reply.and_then(|mut reply| reply.ids.pop())
        && tx.due_at(&OUTCOMES, &id)? < Some(retained.until)
        && let Some(outcome) = tx.get_at(&OUTCOMES, &id)?
    {
        tx.put_at_until(&OUTCOMES, &id, &outcome, retained.until)?;
    }
    Ok(vec![])
}

/// Returns whether a reference from `child` can be the reason why a deletion is refused.
fn can_refuse(child: &TableSchema, to: &Reference) -> bool {
    to.on_delete == OnDelete::Restrict || (to.on_delete == OnDelete::Unset && child.json_schema.is_some())
}

/// Removes references in a way that cannot fail: `updated_at` stays as it is if changing it could be refused.
fn unset(table: &TableSchema, record: &Record, mut data: Data, names: &[&str], now: Time) -> Data {
    let is_unique = |field: &str| {
        let mut unique = table.indexes.iter().filter(|(_, unique)| *unique);
        unique.any(|(index, _)| definition::paths(index).iter().any(|path| path.trim_matches('`') == field))
    };
    let can_collide = table.fields.iter().any(|(name, setter)| matches!(setter, Setter::UpdatedAt) && is_unique(name));
    let fits = |new: &Data| serde_json::to_string(new).is_ok_and(|json| json.len() <= RECORD_BYTES_MAX);
    let stamped = references::without(table, &record.id, &data, names, now).ok();
    stamped.filter(|new| !can_collide && fits(new)).unwrap_or_else(|| {
        data.retain(|name, _| !names.contains(&name.as_str()));
        data
    })
}

struct Walk<'a> {
    schema: &'a Schema,
    cascade: Cascade,
    transaction: Transaction<'a>,
    /// The part of the stack that lies above the stored part.
    stack: Vec<Visit>,
    reads: usize,
    bytes: usize,
}

impl<'a> Walk<'a> {
    /// Returns the version at which the root was deleted, once it is gone.
    fn run(&mut self, tx: &mut Tx) -> Result<Option<i64>> {
        while self.has_room() {
            let mut visit = self.pop(tx)?;
            self.reads += 1;
            if let Some(reference) = self.next_reference(&mut visit) {
                let child = self.follow(tx, &mut visit, reference)?;
                self.stack.push(visit);
                self.stack.extend(child);
                continue;
            }
            let version = if self.cascade.pass == Pass::Remove { self.remove(tx, &visit)? } else { 0 };
            if self.stack.is_empty() && self.cascade.depth == 0 {
                self.cascade.pass = match self.cascade.pass {
                    Pass::Mark if self.can_be_refused() => Pass::Check,
                    Pass::Mark | Pass::Check => Pass::Remove,
                    Pass::Remove => return Ok(Some(version)),
                };
            }
        }
        Ok(None)
    }

    fn has_room(&self) -> bool {
        self.transaction.changed < STEP_RECORDS.get() && self.reads < STEP_READS.get() && self.bytes < STEP_BYTES
    }

    /// Nothing may keep a user's record. No `restrict` reference can reach it, and its other references are unset even
    /// if their records then violate their JSON Schema.
    fn can_be_refused(&self) -> bool {
        if self.schema.tables.get(&self.cascade.table).is_some_and(|table| table.ids_are_users) {
            return false;
        }
        let tables = references::reach(self.schema, &self.cascade.table).into_iter();
        tables.flat_map(|table| self.schema.referrers(table)).any(|(child, _, to)| can_refuse(child, to))
    }

    fn is_leaf(&self, table: &TableSchema) -> bool {
        self.schema.referrers(&table.name).is_empty()
    }

    /// Takes the top of the stack, or begins a pass at the root.
    fn pop(&mut self, tx: &mut Tx) -> Result<Visit> {
        if let Some(visit) = self.stack.pop() {
            return Ok(visit);
        }
        if self.cascade.depth == 0 {
            return self.enter(tx, &self.cascade.table, &self.cascade.root);
        }
        self.cascade.depth -= 1;
        let key = (self.cascade.id.clone(), self.cascade.depth);
        let missing = || wire::error::reasons::STORAGE.refuse("the stack of a deletion is incomplete");
        let visit = tx.get_at(&STACK, &key)?.ok_or_else(missing)?;
        tx.delete_at(&STACK, &key).map(|()| visit)
    }

    fn enter(&self, tx: &mut Tx, table: &str, id: &str) -> Result<Visit> {
        self.cascade.mark(tx, table, id)?;
        Ok(Visit { table: table.into(), id: id.into(), ..Default::default() })
    }

    /// Returns the reference whose records the pass visits next, unless it has visited all of them.
    fn next_reference(&self, visit: &mut Visit) -> Option<(&'a TableSchema, &'a str, &'a Reference)> {
        let is_followed = |child: &TableSchema, to: &Reference| match self.cascade.pass {
            Pass::Remove => true,
            Pass::Check if can_refuse(child, to) => true,
            _ => to.on_delete == OnDelete::Cascade && !self.is_leaf(child),
        };
        let current = (&*visit.reference.0, &*visit.reference.1);
        let may_have_missed = visit.position.can_miss_updates && visit.moves != self.cascade.moves;
        let is_finished = visit.position.is_at_end && !may_have_missed;
        let (child, field, to) = self.schema.referrers(&visit.table).into_iter().find(|(child, field, to)| {
            let name = (&*child.name, *field);
            (name > current || (name == current && !is_finished)) && is_followed(child, to)
        })?;
        if (&*child.name, field) != current || visit.position.is_at_end {
            visit.reference = (child.name.clone(), field.into());
            (visit.position, visit.moves) = (Position::default(), self.cascade.moves);
        }
        Some((child, field, to))
    }

    /// Handles the next records that refer to the visited one. Returns one that needs a visit of its own.
    fn follow(
        &mut self,
        tx: &mut Tx,
        visit: &mut Visit,
        (child, field, to): (&'a TableSchema, &'a str, &'a Reference),
    ) -> Result<Option<Visit>> {
        let (is_leaf, removes) = (self.is_leaf(child), self.cascade.pass == Pass::Remove);
        let limit = if is_leaf { STEP_RECORDS.get() - self.transaction.changed } else { 1 };
        for row in visit.position.read(tx, (child, to), &visit.id, limit)? {
            let record = row.record;
            visit.position.after = row.key;
            self.reads += 1;
            self.bytes += record.json.len();
            if row.refers {
                let data = stored::object(&record.json)?;
                if to.on_delete != OnDelete::Cascade && !self.cascade.includes(tx, child, &record.id, &data)? {
                    if to.on_delete == OnDelete::Restrict && !removes {
                        return Err(references::still_referenced(&visit.table, child, field));
                    }
                    self.release(tx, child, record, data)?;
                } else if is_leaf && removes {
                    self.carry_out(tx, Plan { deleted: vec![(child, record)], updated: vec![] })?;
                } else if !is_leaf && self.cascade.mark_of(tx, &child.name, &record.id)? != Some(self.cascade.pass) {
                    return self.enter(tx, &child.name, &record.id).map(Some);
                } else if removes {
                    self.cascade.remove_early(tx, &visit.table, &visit.id)?;
                }
            }
            if !self.has_room() {
                break;
            }
        }
        Ok(None)
    }

    /// Unsets the references of a record that stays or, in an earlier pass, checks that they can be unset.
    fn release(&mut self, tx: &mut Tx, table: &'a TableSchema, record: Record, data: Data) -> Result<()> {
        let names = self.cascade.references(tx, table, &data, OnDelete::Unset)?;
        if self.cascade.pass != Pass::Remove {
            return references::without(table, &record.id, &data, &names, tx.now()).map(drop);
        }
        let data = unset(table, &record, data, &names, tx.now());
        self.carry_out(tx, Plan { deleted: vec![], updated: vec![(table, record, data)] }).map(drop)
    }

    /// Deletes the visited record. Returns 0 if another call has deleted it, or has dropped its table and its mark.
    fn remove(&mut self, tx: &mut Tx, visit: &Visit) -> Result<i64> {
        let record = part::record(&tx.read_section(&visit.table), &visit.id)?;
        let is_marked = self.cascade.mark_of(tx, &visit.table, &visit.id)?.is_some();
        let Some((table, record)) = self.schema.tables.get(&visit.table).zip(record).filter(|_| is_marked) else {
            return Ok(0);
        };
        self.bytes += record.json.len();
        self.carry_out(tx, Plan { deleted: vec![(table, record)], updated: vec![] })
    }

    fn carry_out(&mut self, tx: &mut Tx, plan: Plan<'a>) -> Result<i64> {
        self.bytes += plan.entries_bytes(tx)?;
        self.transaction.carry_out(tx, plan)
    }
}
