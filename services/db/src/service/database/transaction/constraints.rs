//! Unique indexes and references are checked at the commit. A write that breaks one leaves a *violation*, which a later
//! write of the transaction must repair. If none does, the error names the write that left it.
//!
//! No rule may see a violation, because a temporary duplicate or a missing record could grant access. An end user's
//! violation is therefore refused at once if the rules of other records read its table, and otherwise before the next
//! write to its record. A cascade counts as such a write, so no event reports a record that the user could not store.

use crate::api::ID_BYTES_MAX;
use crate::service::database::integrity::fields::Data;
use crate::service::database::integrity::references::{Plan, Restriction};
use crate::service::database::integrity::{references, tombstones};
use crate::service::database::limits::{READ_BUDGET, explained};
use crate::service::database::rules::review;
use crate::service::database::rules::review::RuleReads;
use crate::service::database::schema::{Schema, TableSchema};
use crate::service::index::unique::Duplicate;
use crate::service::query::budget::Budget;
use crate::service::record::stored;
use crate::service::table::part;
use crate::service::write::positions::Positions;
use sdk::prelude::*;
use std::cell::OnceCell;
use std::collections::BTreeSet;

pub enum Fault<'a> {
    Duplicate(Duplicate),
    /// The record's field refers to this id, which does not exist.
    Dangling(&'a str, String),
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
    is_of_end_user: bool,
    /// The position of the current write. If it is `None`, every violation is refused at once.
    pub at: Option<usize>,
    violations: Vec<Violation<'a>>,
    rule_reads: OnceCell<Option<RuleReads>>,
    /// The tables and ids of the missing records to which only this transaction's writes refer.
    awaited: BTreeSet<(&'a str, String)>,
}

impl<'a> Constraints<'a> {
    pub fn new(schema: &'a Schema, is_of_end_user: bool) -> Constraints<'a> {
        let (violations, rule_reads, awaited) = Default::default();
        Constraints { schema, is_of_end_user, at: None, violations, rule_reads, awaited }
    }

    /// Returns the new references to missing records. Call it before the record is stored.
    pub fn dangling(
        &mut self,
        tx: &Tx,
        table: &'a TableSchema,
        old: Option<&Data>,
        new: &Data,
    ) -> Result<Vec<Fault<'a>>> {
        let mut faults = vec![];
        for (field, id) in references::missing(tx, table, old, new)? {
            let target = &*table.references[field].table;
            if self.is_of_end_user
                && id.len() <= ID_BYTES_MAX
                && !tombstones::has_orphans(tx, self.schema, target, &id)?
            {
                self.awaited.insert((target, id.clone()));
            }
            faults.push(Fault::Dangling(field, id));
        }
        Ok(faults)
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
        if !self.is_of_end_user {
            return false;
        }
        let Some(reads) = self.rule_reads.get_or_init(|| review::rule_reads(self.schema).ok()) else { return true };
        reads.is_read(table)
            || match fault {
                Fault::Duplicate(_) => false,
                Fault::Dangling(field, _) => {
                    reads.is_read_by(&self.schema.tables[*table].references[*field].table, table)
                }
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
            it.table == table && it.id == id && (self.is_of_end_user || matches!(it.fault, Fault::Referenced(_)))
        };
        self.check_those(tx, is_due, positions, budget)
    }

    /// Checks an end user's violations in the records that a deletion is about to change. After an error, `at` is the
    /// position of the write that left the violation.
    pub fn check_plan(&mut self, tx: &Tx, plan: &Plan, budget: &mut Budget) -> Result<()> {
        for (index, violation) in self.violations.iter().enumerate().filter(|_| self.is_of_end_user) {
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
        self.check_those(tx, |_| true, positions, budget)?;
        self.violations.clear();
        Ok(())
    }

    fn check_those(
        &self,
        tx: &Tx,
        is_due: impl Fn(&Violation) -> bool,
        positions: Positions,
        budget: &mut Budget,
    ) -> Result<()> {
        for (index, violation) in self.violations.iter().enumerate().filter(|(_, it)| is_due(it)) {
            self.check(tx, violation, &self.violations[index + 1..], budget)
                .map_err(|error| positions.write(explained(error, self.is_of_end_user), violation.at))?;
        }
        Ok(())
    }

    fn check(&self, tx: &Tx, violation: &Violation, later: &[Violation], budget: &mut Budget) -> Result<()> {
        let Violation { table, id, fault, .. } = violation;
        let section = tx.read_section(table);
        match fault {
            Fault::Duplicate(duplicate) => {
                let later = later.iter().filter_map(|other| match &other.fault {
                    Fault::Duplicate(duplicate) if other.table == *table => Some(duplicate),
                    _ => None,
                });
                duplicate.check(&section, later)
            }
            Fault::Dangling(field, target) => {
                let reference = &self.schema.tables[*table].references[*field];
                if references::exists(tx, reference, target)? {
                    return Ok(());
                }
                let data = part::record(&section, id)?.map(|record| stored::object(&record.json)).transpose()?;
                if data.is_some_and(|data| data.get(*field).is_some_and(|held| held == target)) {
                    return Err(references::missing_error(field, reference));
                }
                Ok(())
            }
            Fault::Referenced(_) if part::has(&section, id)? => Ok(()),
            Fault::Referenced(restriction) => restriction.check(tx, budget),
        }
    }
}
