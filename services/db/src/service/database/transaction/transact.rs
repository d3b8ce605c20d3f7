//! The commands that run a [transaction](crate::service::database::transaction): its checks, its writes in order, and its constraints.

use super::selection::{self, Selector};
use super::{Transaction, checks};
use crate::api::inner::*;
use crate::api::*;
use crate::service::database::integrity::{fields, typed_write, user_tables};
use crate::service::database::limits::{KEPT_BYTES_MAX, RETURNED_BYTES_MAX, explained, too_large};
use crate::service::database::rules::permissions;
use crate::service::database::schema::{Schema, catalog, rates};
use crate::service::query::Query;
use crate::service::record::stored;
use crate::service::table::part;
use crate::service::unparsed::{self, bodies};
use crate::service::write::positions::{Positions, of_check};
use crate::service::write::validation;
use sdk::prelude::*;

pub fn transact(tx: &mut Tx, req: unparsed::Transact) -> Result<TransactResponse> {
    run(tx, req.body.into(), false)
}

/// A deletion that is alone in its transaction may go on in steps, because its handler waits for them.
pub fn apply_erasure(tx: &mut Tx, req: ApplyErasureRequest) -> Result<TransactResponse> {
    let TransactRequest { writes, checks, .. } = &req.apply.transaction;
    let may_take_steps = writes.len() == 1 && checks.is_empty();
    run(tx, unparsed::recode(&req.apply)?, may_take_steps)
}

pub fn apply(tx: &mut Tx, req: unparsed::Apply) -> Result<TransactResponse> {
    run(tx, req.body, false)
}

fn run(tx: &mut Tx, request: bodies::Apply, may_take_steps: bool) -> Result<TransactResponse> {
    run_some(tx, request, may_take_steps, &|_| true)
}

/// Makes the writes at the wanted positions. The others keep their place in errors and in the reply, with version 0.
pub fn run_some(
    tx: &mut Tx,
    request: bodies::Apply,
    may_take_steps: bool,
    is_wanted: &dyn Fn(usize) -> bool,
) -> Result<TransactResponse> {
    let bodies::Apply { transaction, user, selections, returning, keep_stamps } = request;
    let bodies::Transact { writes, checks, migration, on_behalf_of, .. } = transaction;
    let (positions, is_end_user) = (Positions::among(writes.len()), user.is_some());
    let of_write = |error, at: usize| positions.write(explained(error, is_end_user), at);
    let (mut checked, mut selections) = (Vec::with_capacity(writes.len()), selections.into_iter());
    for (at, write) in writes.into_iter().enumerate() {
        let large = (write.record.0.len() > KEPT_BYTES_MAX).then(|| write.record.clone());
        let (mut write, selection) = (write.parsed()?, selections.next().unwrap_or_default());
        typed_write::id_as_text(tx, &mut write);
        check(&mut write, &selection).map_err(|error| of_write(error, at))?;
        if large.is_some() {
            write.record = JsonObject::default();
        }
        checked.push((write, selection, large));
    }
    // To an end user, a database that does not exist must look like one whose rules refuse the first check or write.
    let schema = catalog::load(tx).map_err(|error| match (is_end_user, checks.is_empty()) {
        (true, true) => of_write(error, 0),
        (true, false) => of_check(explained(error, true), 0),
        (false, _) => error,
    })?;
    let on_behalf_of = if is_end_user { String::new() } else { on_behalf_of };
    let mut transaction = Transaction::new(&schema, user.as_ref().map(permissions::user_of)).on_behalf_of(on_behalf_of);
    transaction.may_take_steps = may_take_steps;
    transaction.is_of_migration = migration && !is_end_user;
    transaction.keeps_stamps = keep_stamps;
    checks::run(tx, &schema, user.as_ref(), &checks, &mut transaction.budget)?;
    let reply = TransactResponse::default().records(returning.then(|| vec![None; checked.len()]));
    let reader = user.as_ref();
    let mut run = Run { schema: &schema, reader, positions, transaction, reply, to_return: vec![], returned_bytes: 0 };
    let can_repair = checked.len() > 1;
    for (at, (mut write, selection, large)) in checked.into_iter().enumerate() {
        if !is_wanted(at) {
            run.reply.ids.push(write.id);
            run.reply.versions.push(0);
            continue;
        }
        if let Some(record) = large {
            write.record = record.parsed()?;
        }
        run.transaction.constraints.at = can_repair.then_some(at);
        run.write(tx, at, write, &selection)?;
    }
    run.commit(tx)
}

/// Makes the checks that need no stored rows, and takes the id from the record if the write has none.
fn check(write: &mut Write, selection: &Selection) -> Result<()> {
    selection::check(write.op, selection)?;
    fields::check_operators(write)?;
    let record = &write.record.0;
    if write.op == Op::Update && record.is_empty() && write.unset.is_empty() && !fields::has_operators(write) {
        return Err(BAD_RECORD.because("missing record"));
    }
    validation::check_depth(record)?;
    validation::check_depth(&write.add.0)?;
    validation::complete_id(if selection.on.is_empty() { write.op } else { Op::Create }, record, &mut write.id)?;
    // These fields are reserved, because readers take a record's id from `id` or `_id`, and the records that it refers
    // to from `_expand`.
    let is_other_id = record.get("id").is_some_and(|id| write.id.is_empty() || id.as_str() != Some(&write.id));
    if is_other_id || record.contains_key("_id") {
        return Err(BAD_ID.because("record: cannot have `_id`, or an `id` other than the record's id"));
    }
    if record.contains_key("_expand") {
        return Err(BAD_ID.because("record: leave out `_expand`, which a read adds and a write cannot store"));
    }
    Ok(())
}

/// A transaction with the reply that it builds.
struct Run<'a> {
    schema: &'a Schema,
    reader: Option<&'a Reader>,
    positions: Positions,
    transaction: Transaction<'a>,
    reply: TransactResponse,
    /// The writes whose records are returned as they are at the commit. Only then is the read rule applied to them,
    /// because a later write may be the one that gives access.
    to_return: Vec<(usize, Selector<'a>)>,
    returned_bytes: usize,
}

impl<'a> Run<'a> {
    fn at_write(&self, error: Error, at: usize) -> Error {
        self.positions.write(explained(error, self.reader.is_some()), at)
    }

    /// A violated constraint is the error of the earlier write that left it, and any other is this write's.
    fn write(&mut self, tx: &mut Tx, at: usize, mut write: Write, selection: &Selection) -> Result<()> {
        let selected = self.select(tx, &mut write, selection);
        let (selector, condition) = selected.map_err(|error| self.at_write(error, at))?;
        let Transaction { constraints, budget, .. } = &mut self.transaction;
        if self.reader.is_some() && condition.as_ref().is_some_and(selection::is_indirect) {
            constraints.check_all(tx, self.positions, budget)?;
        }
        constraints.check_record(tx, (&selector.table.name, &write.id), self.positions, budget)?;
        self.reply.ids.push(write.id.clone());
        let applied = self.apply(tx, at, selector, &write, condition.as_ref());
        applied.map_err(|error| self.at_write(error, self.transaction.constraints.at.unwrap_or(at)))
    }

    /// Gives the write its final id, and returns its table and its condition.
    fn select(
        &mut self,
        tx: &mut Tx,
        write: &mut Write,
        selection: &Selection,
    ) -> Result<(Selector<'a>, Option<Query>)> {
        let table = catalog::defined(tx, self.schema, &write.table)?;
        let selector = Selector { schema: self.schema, table, reader: self.reader };
        let budget = &mut self.transaction.budget;
        if !selection.on.is_empty() {
            selector.aim(tx, write, &selection.on, budget)?;
        }
        let condition = (!selection.condition.is_empty()).then(|| selector.condition(tx, selection, budget));
        self.transaction.has_random_id = false;
        if write.id.is_empty() {
            let chosen = match user_tables::own_id(table, self.reader) {
                None => typed_write::integer_id(tx, self.schema, &write.table)?,
                own => own,
            };
            self.transaction.has_random_id = chosen.is_none();
            write.id = chosen.unwrap_or_else(|| tx.new_id());
            write.record.0.insert("id".into(), write.id.as_str().into());
        }
        Ok((selector, condition.transpose()?))
    }

    fn apply(
        &mut self,
        tx: &mut Tx,
        at: usize,
        selector: Selector<'a>,
        write: &Write,
        condition: Option<&Query>,
    ) -> Result<()> {
        let is_returned = self.reply.records.is_some();
        if is_returned && write.op == Op::Delete {
            self.return_record(tx, at, &selector)?;
        }
        self.reply.versions.push(self.transaction.write(tx, &selector, write, condition)?);
        if is_returned && write.op != Op::Delete {
            self.to_return.push((at, selector));
        }
        Ok(())
    }

    /// Adds the record of a write to the reply, as it is now.
    fn return_record(&mut self, tx: &Tx, at: usize, selector: &Selector) -> Result<()> {
        let record = part::record(&tx.read_section(&selector.table.name), &self.reply.ids[at])?;
        let Some((record, records)) = record.zip(self.reply.records.as_mut()) else { return Ok(()) };
        let shown = selector.shown(tx, &record, &mut self.transaction.budget)?;
        self.returned_bytes += stored::printed(&shown).len();
        if self.returned_bytes > RETURNED_BYTES_MAX {
            return Err(too_large("reply"));
        }
        records[at] = Some(JsonObject(shown));
        Ok(())
    }

    fn commit(mut self, tx: &mut Tx) -> Result<TransactResponse> {
        self.transaction.constraints.check_all(tx, self.positions, &mut self.transaction.budget)?;
        if let Some(user) = self.reader {
            rates::count_created(tx, self.schema, user, &self.transaction.created)?;
        }
        for (at, selector) in std::mem::take(&mut self.to_return) {
            self.return_record(tx, at, &selector).map_err(|error| self.at_write(error, at))?;
        }
        if let Some(id) = self.transaction.cascade.take() {
            self.reply.ids.push(id);
            self.reply.versions.clear();
        }
        self.transaction.finish(tx).map(|()| self.reply)
    }
}
