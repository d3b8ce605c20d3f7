//! Finds the records of a database on which the result of a query depends, as [clauses](super::fingerprint).
//!
//! `project.owner == 'ann'` depends on the projects that Ann owns, and on the records that refer to one of them. The
//! second clause lists the ids of her projects, so it holds only until one of them changes: they are its *source*.

use super::budget::Budget;
use super::fingerprint::{self, Clauses};
use super::related::{Link, Operand, Related, Resolved};
use super::{NEVER, Query};
use super::{find, relations};
use crate::api::NEEDS_INDEX;
use crate::service::table::part::Part;
use sdk::{Read, Result, View};
use service_support_common::test_limits::Limit;
use service_support_query::sort_key::SortKey;
use service_support_query::syntax::Expr;
use std::ops::ControlFlow;

/// What one query may read to list related records.
pub const LISTING: Budget = Budget { rows: 5000, bytes: 4 << 20 };
/// The most related records in one list.
const LISTED_MAX: Limit<usize> = Limit { normal: 1000, in_tests: 6 };
/// The same for a condition that has a clause without the list, which then adds little.
const ALSO_LISTED_MAX: Limit<usize> = Limit { normal: 64, in_tests: 3 };
/// Bounds the memory of one watcher. Beyond this many keys, it depends on whole tables.
const KEYS_MAX: usize = 16_384;

/// Some records of a table.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub struct Dependency {
    pub table: String,
    pub clauses: Clauses,
    pub is_source: bool,
}

pub struct Dependencies<'a> {
    view: &'a View<'a>,
    budget: Budget,
    keys: usize,
    found: Vec<Dependency>,
}

impl<'a> Dependencies<'a> {
    pub fn new(view: &'a View<'a>, budget: Budget) -> Dependencies<'a> {
        Dependencies { view, budget, keys: 0, found: vec![] }
    }

    pub fn finish(mut self) -> Vec<Dependency> {
        self.found.sort();
        self.found.dedup();
        self.found
    }

    /// Adds the related records that a query tests, and returns the clauses of its own matches.
    pub fn query(&mut self, query: &Query) -> Result<Clauses> {
        let most = if fingerprint::of_query(query, None).is_empty() { LISTED_MAX } else { ALSO_LISTED_MAX };
        self.condition(query, true, most.get())
    }

    /// Adds the records that give a lookup its values.
    pub fn lookup(&mut self, lookup: &Resolved) -> Result<()> {
        let first = self.found.len();
        self.matches(&lookup.table, &lookup.condition)?;
        self.operand(&lookup.field)?;
        self.mark_sources(first);
        Ok(())
    }

    /// Adds the related records from which a value is computed.
    pub fn operand(&mut self, operand: &Operand) -> Result<()> {
        match operand {
            Operand::Value(_) | Operand::Field(_) => Ok(()),
            Operand::Parent(link, inner) => self.matches(&link.table, &link.rule).and_then(|()| self.operand(inner)),
            Operand::Distance(place, _) => self.operand(place),
            Operand::Count(link, condition) => self.matches(&link.table, &link.visible(condition.clone())),
        }
    }

    /// Adds the matches of a query, and what they depend on.
    fn matches(&mut self, table: &str, query: &Query) -> Result<()> {
        if *query != NEVER {
            let clauses = self.query(query)?;
            self.keys += clauses.iter().map(Vec::len).sum::<usize>();
            let clauses = if self.keys <= KEYS_MAX { clauses } else { vec![] };
            self.found.push(Dependency { table: table.into(), clauses, is_source: false });
        }
        Ok(())
    }

    fn mark_sources(&mut self, first: usize) {
        self.found[first..].iter_mut().for_each(|dependency| dependency.is_source = true);
    }

    /// Returns the clauses of the records for which `query` has the result `wanted`, with lists of up to `most` ids.
    fn condition(&mut self, query: &Query, wanted: bool, most: usize) -> Result<Clauses> {
        match (query, Related::of(query)) {
            (Expr::All(parts) | Expr::Any(parts), _) => {
                let parts = parts.iter().map(|part| self.condition(part, wanted, most)).collect::<Result<Vec<_>>>()?;
                let needs_all = matches!(query, Expr::All(_)) == wanted;
                Ok(if needs_all { fingerprint::all(parts) } else { fingerprint::any(parts) })
            }
            (Expr::Not(inner), _) => self.condition(inner, !wanted, most),
            (_, Some(related)) => self.related(related, wanted, most),
            _ if wanted => Ok(fingerprint::of_query(query, None)),
            _ => Ok(vec![]),
        }
    }

    fn related(&mut self, related: &Related, wanted: bool, most: usize) -> Result<Clauses> {
        match related {
            Related::Parent(link, condition) => {
                let condition = if wanted { condition.clone() } else { Expr::Not(Box::new(condition.clone())) };
                if !relations::matches(self.view, &condition, &relations::missing())? {
                    return self.listed(link, condition, ("id", &link.path), most);
                }
                // Hiding or deleting any parent makes the condition hold.
                self.matches(&link.table, &link.rule)?;
                self.condition(&condition, true, 0)?;
            }
            Related::Children(link, condition) => {
                return self.listed(link, condition.clone(), (&link.path, "id"), if wanted { most } else { 0 });
            }
            Related::Compared(left, _, right) => self.operand(left).and_then(|()| self.operand(right))?,
            Related::Member(lookup) => self.lookup(lookup)?,
            // The context of a table's log covers the running cascades.
            Related::Unmarked { .. } => {}
        }
        Ok(vec![])
    }

    /// Adds the related records that match `condition`. If they are few, it returns the clause that the field `own`
    /// equals the field `theirs` of one of them.
    fn listed(&mut self, link: &Link, condition: Query, (theirs, own): (&str, &str), most: usize) -> Result<Clauses> {
        let (query, first) = (link.visible(condition), self.found.len());
        self.matches(&link.table, &query)?;
        if most == 0 || self.budget.rows == 0 {
            return Ok(vec![]);
        }
        let (section, mut ids) = (self.view.read_section(&link.table), Vec::<SortKey>::new());
        let listed = find::each(&section, &Part::load(&section)?, &query, 16, &mut self.budget, &mut |_, document| {
            ids.push(document.key(theirs));
            if ids.len() > most { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        match listed {
            Ok(()) if ids.len() <= most => {
                self.mark_sources(first);
                Ok(fingerprint::among(own, &ids))
            }
            Err(error) if !error.is(&NEEDS_INDEX) => Err(error),
            _ => Ok(vec![]),
        }
    }
}
