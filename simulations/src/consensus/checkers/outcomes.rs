//! Checks the outcomes of proposals. `Committed(i)` means that the entry stays at index i, an entry reported as
//! `NotRun` is never applied, and each ticket (the id of a proposal) gets exactly one outcome.

use super::Violation;
use crate::oracle::Ledger;
use cluster::consensus::{Outcome, Ticket};
use std::collections::BTreeMap;
use wire::ids::{GroupId, Index};

/// The outcomes that clients received.
#[derive(Default)]
pub struct Outcomes {
    open: BTreeMap<Ticket, GroupId>,
    /// The writes by group and value. A write's value is the number of the ticket that proposed it.
    ledger: Ledger<(GroupId, u64)>,
    pub committed: u64,
    pub not_run: u64,
    pub unknown: u64,
}

impl Outcomes {
    pub fn proposed(&mut self, group: GroupId, ticket: Ticket) {
        self.open.insert(ticket, group);
    }

    /// Records that a replica applied `value` at `index`. `ticket` is the ticket that its core attached to the entry.
    pub fn applied(
        &mut self,
        group: GroupId,
        index: Index,
        value: u64,
        ticket: Option<Ticket>,
    ) -> Result<(), Violation> {
        if ticket.is_some_and(|ticket| ticket.0 != value) {
            return Err(format!("outcome: {group} at {index}: value {value} was applied with the wrong {ticket:?}"));
        }
        self.ledger.landed((group, value), index)
    }

    pub fn answered(&mut self, ticket: Ticket, outcome: &Outcome) -> Result<(), Violation> {
        let Some(group) = self.open.remove(&ticket) else {
            return Err(format!("outcome: {ticket:?} got {outcome:?}, but is already resolved or was never issued"));
        };
        match outcome {
            Outcome::Committed(index) => {
                self.committed += 1;
                if self.ledger.acknowledged(&(group, ticket.0))? != *index {
                    return Err(format!(
                        "outcome: {ticket:?} was reported as committed at {index} of {group}, but was applied elsewhere"
                    ));
                }
            }
            Outcome::NotRun | Outcome::NotLeader(_) => {
                self.not_run += 1;
                self.ledger.not_run((group, ticket.0))?;
            }
            Outcome::Unknown => self.unknown += 1,
            other => return Err(format!("outcome: a proposal got the unexpected outcome {other:?}")),
        }
        Ok(())
    }

    /// Records that the node crashed, so this ticket will never be resolved.
    pub fn lost(&mut self, ticket: Ticket) {
        self.open.remove(&ticket);
    }

    /// Returns the index at which a ticket's value was applied.
    pub fn place_of(&self, group: GroupId, ticket: Ticket) -> Option<Index> {
        self.ledger.place_of(&(group, ticket.0))
    }
}
