//! Unique indexes and references are checked at the commit. A write that breaks one leaves a *violation*, which a later
//! write of the transaction must repair. If none does, the error names the write that left it.
//!
//! No rule may see a violation, because a temporary duplicate or a missing record could grant access. An end user's
//! violation is therefore refused at once if the rules of other records read its table, and otherwise before the next
//! write to its record. A cascade counts as such a write, so no event reports a record that the user could not store.

use crate::api::ID_BYTES_MAX;
use crate::service::database::integrity::fields::Data;
use crate::service::database::integrity::references::{Plan, Restriction};
use crate::service::database::integrity::same::Suspect;
use crate::service::database::integrity::{references, same, tombstones};
use crate::service::database::limits::{READ_BUDGET, explained};
use crate::service::database::rules::review::RuleReads;
use crate::service::database::rules::{permissions, review};
use crate::service::database::schema::{Reference, Schema, Setter, TableSchema};
use crate::service::index::unique::Duplicate;
use crate::service::query::Query;
use crate::service::query::budget::Budget;
use crate::service::query::rule::User;
use crate::service::record::{field, stored};
use crate::service::table::part;
use crate::service::write::positions::Positions;
use sdk::prelude::*;
use service_support_query::syntax::Expr;
use std::cell::OnceCell;
use std::collections::BTreeSet;

pub enum Fault<'a> {
    Duplicate(Duplicate),
    /// The record's field refers to this id, which does not exist.
    Dangling(&'a str, String),
    /// The record's field refers to this id, whose record the end user could not read before the write.
    Hidden(&'a str, String),
    /// A reference may lead to another tenant.
    Crossing(Suspect<'a>),
    /// The record has been deleted, although a `restrict` reference led to it.
    Referenced(Restriction<'a>),
}

struct Violation<'a> {
    /// The position of the write that left it.
    at: usize,
    table: &'a str,
    id: String,
    fault: Fault<'a>,
}

/// The violations of one transaction, in the order of its writes.
pub struct Constraints<'a> {
    schema: &'a Schema,
    user: Option<User>,
    /// The position of the current write. If it is `None`, every violation is refused at once.
    pub at: Option<usize>,
    violations: Vec<Violation<'a>>,
    rule_reads: OnceCell<Option<RuleReads>>,
    /// The tables and ids of the missing records to which only this transaction's writes refer.
    awaited: BTreeSet<(&'a str, String)>,
    /// The tables and ids of the records that the end user has created in this transaction.
    created: BTreeSet<(&'a str, String)>,
}

impl<'a> Constraints<'a> {
    pub fn new(schema: &'a Schema, user: Option<User>) -> Constraints<'a> {
        let (violations, rule_reads, awaited, created) = Default::default();
        Constraints { schema, user, at: None, violations, rule_reads, awaited, created }
    }

    fn is_of_end_user(&self) -> bool {
        self.user.is_some()
    }

    /// Returns what may be wrong with the references that a write affects. Call it before the record is stored.
    pub fn of_references(
        &mut self,
        tx: &Tx,
        (table, id): (&'a TableSchema, &str),
        (old, new): (Option<&Data>, &Data),
        budget: &mut Budget,
    ) -> Result<Vec<Fault<'a>>> {
        let mut faults = vec![];
        for (field, target) in references::changed(table, old, new) {
            let to = &table.references[field];
            if references::exists(tx, to, target)? {
                let is_hidden = self.needs_read(to, target) && !self.may_read(tx, to, target, budget)?;
                faults.extend(is_hidden.then(|| Fault::Hidden(field, target.into())));
                continue;
            }
            if self.is_of_end_user()
                && target.len() <= ID_BYTES_MAX
                && !tombstones::has_orphans(tx, self.schema, &to.table, target)?
            {
                self.awaited.insert((&to.table, target.into()));
            }
            faults.push(Fault::Dangling(field, target.into()));
        }
        if old.is_none() && self.is_of_end_user() && self.at.is_some() {
            self.created.insert((&table.name, id.into()));
        }
        faults.extend(same::suspects(self.schema, table, old, new).into_iter().map(Fault::Crossing));
        Ok(faults)
    }

    /// A user can always refer to their own record in a table of users, and to one that they have just created.
    fn needs_read(&self, to: &'a Reference, target: &str) -> bool {
        let Some(user) = self.user.as_ref().filter(|_| to.needs_read) else { return false };
        let is_own = user.id == target && self.schema.tables[&to.table].ids_are_users;
        !is_own && !self.created.contains(&(&*to.table, target.to_string()))
    }

    fn may_read(&self, tx: &Tx, to: &Reference, target: &str, budget: &mut Budget) -> Result<bool> {
        let (Some(user), Some(record)) = (&self.user, references::target(tx, to, target)?) else { return Ok(false) };
        permissions::may_read(tx, self.schema, user, (&self.schema.tables[&to.table], &record), budget)
    }

    /// Whether the rules for writing a table test a reference. Such a reference may be what opens its target to the
    /// writer, as a membership opens its team.
    fn is_guarded(&self, table: &TableSchema, field: &str) -> Result<bool> {
        let is_test = |part: &Query| matches!(part, Expr::Is(is) if table.declared.current(&field::first_name(&is.field)) == field);
        let mut rules = vec![&table.rules.create];
        match table.fields.get(field) {
            None => rules.push(&table.rules.update),
            Some(Setter::Rule(own)) => rules = vec![own],
            Some(_) => {}
        }
        for rule in rules.into_iter().filter(|rule| !rule.is_empty()) {
            if !permissions::parse(self.schema, rule, &User::default())?.contains(&is_test) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    pub fn is_awaited(&self, table: &'a str, id: &str) -> bool {
        self.awaited.contains(&(table, id.to_string()))
    }

    /// Notes what a write has broken, or refuses it if it cannot wait for the commit.
    pub fn add(&mut self, tx: &Tx, table: &'a str, id: &str, fault: Fault<'a>) -> Result<()> {
        let violation = Violation { at: self.at.unwrap_or(0), table, id: id.into(), fault };
        match &violation.fault {
            _ if self.at.is_some() && !self.is_seen_by_rules(&violation) => self.violations.push(violation),
            Fault::Referenced(restriction) => return Err(restriction.error()),
            _ => self.check(tx, &violation, &[], &mut { READ_BUDGET })?,
        }
        Ok(())
    }

    fn is_seen_by_rules(&self, Violation { table, fault, .. }: &Violation) -> bool {
        if !self.is_of_end_user() {
            return false;
        }
        let Some(reads) = self.rule_reads.get_or_init(|| review::rule_reads(self.schema).ok()) else { return true };
        reads.is_read(table)
            || match fault {
                Fault::Duplicate(_) => false,
                Fault::Dangling(field, _) | Fault::Hidden(field, _) | Fault::Crossing(Suspect::Own(field, _)) => {
                    reads.is_read_by(&self.schema.tables[*table].references[*field].table, table)
                }
                Fault::Crossing(Suspect::Referrers(child, _)) => reads.is_read(&child.name),
                Fault::Referenced(restriction) => reads.is_read(&restriction.child.name),
            }
    }

    /// Checks the violations that must be repaired before a record is written again. A deleted record cannot be
    /// replaced while `restrict` references lead to it, whoever the caller is.
    pub fn check_record(
        &self,
        tx: &Tx,
        (table, id): (&str, &str),
        positions: Positions,
        budget: &mut Budget,
    ) -> Result<()> {
        let is_due = |it: &Violation| {
            it.table == table && it.id == id && (self.is_of_end_user() || matches!(it.fault, Fault::Referenced(_)))
        };
        self.check_those(tx, is_due, &|error, at| positions.write(error, at), budget)
    }

    /// Checks an end user's violations in the records that a deletion is about to change. After an error, `at` is the
    /// position of the write that left the violation.
    pub fn check_plan(&mut self, tx: &Tx, plan: &Plan, budget: &mut Budget) -> Result<()> {
        for (index, violation) in self.violations.iter().enumerate().filter(|_| self.is_of_end_user()) {
            let deleted = plan.deleted.iter().map(|(table, record)| (table, record));
            let mut changed = deleted.chain(plan.updated.iter().map(|(table, record, _)| (table, record)));
            if changed.any(|(table, record)| table.name == violation.table && record.id == violation.id)
                && let Err(error) = self.check(tx, violation, &self.violations[index + 1..], budget)
            {
                self.at = Some(violation.at);
                return Err(error);
            }
        }
        Ok(())
    }

    /// Checks all violations, which are then forgotten.
    pub fn check_all(&mut self, tx: &Tx, positions: Positions, budget: &mut Budget) -> Result<()> {
        self.check_all_with(tx, &|error, at| positions.write(error, at), budget)
    }

    /// Like [`Constraints::check_all`]. `place` adds the position of its write to an error.
    pub fn check_all_with(
        &mut self,
        tx: &Tx,
        place: &dyn Fn(Error, usize) -> Error,
        budget: &mut Budget,
    ) -> Result<()> {
        self.check_those(tx, |_| true, place, budget)?;
        self.violations.clear();
        Ok(())
    }

    fn check_those(
        &self,
        tx: &Tx,
        is_due: impl Fn(&Violation) -> bool,
        place: &dyn Fn(Error, usize) -> Error,
        budget: &mut Budget,
    ) -> Result<()> {
        for (index, violation) in self.violations.iter().enumerate().filter(|(_, it)| is_due(it)) {
            self.check(tx, violation, &self.violations[index + 1..], budget)
                .map_err(|error| place(explained(error, self.is_of_end_user()), violation.at))?;
        }
        Ok(())
    }

    fn check(&self, tx: &Tx, violation: &Violation, later: &[Violation], budget: &mut Budget) -> Result<()> {
        let Violation { table, id, fault, .. } = violation;
        let (section, definition) = (tx.read_section(table), &self.schema.tables[*table]);
        let stored = || part::record(&section, id)?.map(|record| stored::object(&record.json)).transpose();
        match fault {
            Fault::Duplicate(duplicate) => {
                let later = later.iter().filter_map(|other| match &other.fault {
                    Fault::Duplicate(duplicate) if other.table == *table => Some(duplicate),
                    _ => None,
                });
                duplicate.check(&section, later)
            }
            Fault::Dangling(field, target) | Fault::Hidden(field, target) => {
                let to = &definition.references[*field];
                let is_repaired = match fault {
                    Fault::Dangling(..) => references::exists(tx, to, target)?,
                    _ => self.is_guarded(definition, field)? && self.may_read(tx, to, target, budget)?,
                };
                if is_repaired || stored()?.is_none_or(|data| data.get(*field).is_none_or(|held| held != target)) {
                    return Ok(());
                }
                Err(references::missing_error(field, to))
            }
            Fault::Crossing(suspect) => {
                stored()?.map_or(Ok(()), |data| suspect.check(tx, definition, id, &data, budget))
            }
            Fault::Referenced(_) if part::has(&section, id)? => Ok(()),
            Fault::Referenced(restriction) => restriction.check(tx, budget),
        }
    }
}
