//! Records who holds memory and who waits for it, and decides who gets it next. It has no clock and no lock.
//!
//! Requests are served in the order of their arrival, if they fit their [shares](crate::memory::shares). Three rules keep
//! that order from starving or deadlocking work:
//!
//! 1. Later work may overtake a waiting request only while it leaves room for that request. The request therefore fits
//!    at the latest when the work from before it has ended.
//! 2. A request that is waiting for work of a higher [level](Claim::level) does not hold back work of a lower one,
//!    because the former may be waiting for the latter.
//! 3. Of the work of one kind and depth, one at a time may exceed the shares of its account, and one those of the node,
//!    to grow or to answer a guest. Guests that fill their share therefore finish in turn, instead of all waiting.

use super::shares::{Claim, Stage, Usage, fits};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Rule 1 is applied for this many waiting requests, which bounds its cost. Others get their turn as they age.
const PROTECTED_MAX: usize = 8;

/// Identifies a piece of work. Ids rise in the order of arrival.
pub(crate) type Id = u64;

#[derive(Default)]
pub(crate) struct Ledger {
    pub capacity: u64,
    next_id: Id,
    pub entries: BTreeMap<Id, Entry>,
    pub waiting: BTreeSet<Id>,
    pub used: Usage,
    pub accounts: BTreeMap<Arc<str>, Usage>,
    /// The work that rule 3 has chosen. The key has no account if the exemption is from the node's shares.
    pub exempt: BTreeMap<Claim, Id>,
}

pub(crate) struct Entry {
    pub claim: Claim,
    pub held: u64,
    /// The total that the work asks for. It waits while this is more than it holds.
    pub wanted: u64,
}

impl Entry {
    fn stage(&self) -> Stage {
        if self.held == 0 && self.claim.depth == 0 { Stage::Starting } else { Stage::Continuing }
    }
}

/// Returns the keys of [`Ledger::exempt`] that work needs at a stage.
fn exemptions(claim: &Claim, stage: Stage) -> Vec<Claim> {
    match stage {
        Stage::Starting | Stage::Continuing => vec![],
        Stage::ExemptInAccount => vec![claim.clone()],
        Stage::ExemptOnNode => vec![claim.clone(), Claim { account: None, ..claim.clone() }],
    }
}

impl Ledger {
    pub fn new(capacity: u64) -> Ledger {
        Ledger { capacity, ..Ledger::default() }
    }

    /// Adds work that holds nothing yet.
    pub fn open(&mut self, claim: Claim) -> Id {
        self.next_id += 1;
        self.entries.insert(self.next_id, Entry { claim, held: 0, wanted: 0 });
        self.next_id
    }

    /// Sets the total that work needs, which frees any excess. Returns the ids whose requests are granted as a result.
    pub fn want(&mut self, id: Id, bytes: u64) -> Vec<Id> {
        let entry = self.entries.get_mut(&id).expect("the work has not been closed");
        entry.wanted = bytes;
        if bytes > entry.held {
            self.waiting.insert(id);
        } else {
            self.hold_wanted(id);
        }
        self.serve()
    }

    /// Removes work. Returns the ids whose requests are granted as a result.
    pub fn close(&mut self, id: Id) -> Vec<Id> {
        self.exempt.retain(|_, exempt| *exempt != id);
        let granted = self.want(id, 0);
        self.entries.remove(&id);
        granted
    }

    fn hold_wanted(&mut self, id: Id) {
        let Entry { claim, held, wanted } = self.entries.get_mut(&id).expect("the work has not been closed");
        let before = std::mem::replace(held, *wanted);
        let change = |usage: &mut Usage| *usage.of(claim.kind) = *usage.of(claim.kind) - before + *wanted;
        change(&mut self.used);
        if let Some(account) = &claim.account {
            let usage = self.accounts.entry(account.clone()).or_default();
            change(usage);
            if usage.total() == 0 {
                self.accounts.remove(account);
            }
        }
        self.waiting.remove(&id);
    }

    fn serve(&mut self) -> Vec<Id> {
        let (mut granted, mut protected) = (vec![], vec![]);
        // For each claim, the smallest request that could not start. A later one that is as large cannot start either.
        let mut smallest_blocked: BTreeMap<Claim, u64> = BTreeMap::new();
        for id in Vec::from_iter(self.waiting.iter().copied()) {
            let entry = &self.entries[&id];
            let (is_growth, blocked) = (entry.held > 0, smallest_blocked.get(&entry.claim).copied());
            if !is_growth && blocked.is_some_and(|bytes| bytes <= entry.wanted) {
                continue;
            }
            let is_in_turn = |_: &Stage| is_growth || !protected.iter().any(|earlier| self.holds_back(*earlier, entry));
            if let Some(stage) = self.fitting_stage(id, entry).filter(is_in_turn) {
                self.exempt.extend(exemptions(&entry.claim, stage).into_iter().map(|key| (key, id)));
                self.hold_wanted(id);
                granted.push(id);
                continue;
            }
            if blocked.is_none() && protected.len() < PROTECTED_MAX {
                protected.push(id);
            }
            if !is_growth {
                smallest_blocked.insert(entry.claim.clone(), entry.wanted);
            }
        }
        granted
    }

    /// Returns whether a request for less than this work holds does not fit, but would fit without it.
    pub fn is_in_the_way(&self, id: Id) -> bool {
        let holder = &self.entries[&id];
        let mut smaller = self.waiting.iter().map(|id| &self.entries[id]).filter(|entry| entry.wanted < holder.held);
        smaller.any(|entry| {
            let (with, mut without) = (self.others(entry), self.others(entry));
            let scopes = if entry.claim.account == holder.claim.account { 2 } else { 1 };
            for usage in &mut without[..scopes] {
                *usage.of(holder.claim.kind) = usage.of(holder.claim.kind).saturating_sub(holder.held);
            }
            let fits_beside = |others| fits(self.capacity, entry.claim.kind, entry.stage(), entry.wanted, others);
            !fits_beside(with) && fits_beside(without)
        })
    }

    /// Returns what other work holds on the node and in the same account.
    fn others(&self, Entry { claim, held, .. }: &Entry) -> [Usage; 2] {
        let account = claim.account.as_ref().and_then(|account| self.accounts.get(account));
        let mut others = [self.used, account.copied().unwrap_or_default()];
        for usage in &mut others {
            *usage.of(claim.kind) = usage.of(claim.kind).saturating_sub(*held);
        }
        others
    }

    /// Returns the limits under which a request fits now, if there are any.
    fn fitting_stage(&self, id: Id, entry: &Entry) -> Option<Stage> {
        let (Entry { claim, wanted, .. }, others) = (entry, self.others(entry));
        let stages: &[Stage] = match entry.stage() {
            Stage::Starting => &[Stage::Starting],
            _ => &[Stage::Continuing, Stage::ExemptInAccount, Stage::ExemptOnNode],
        };
        let is_free = |key: &Claim| self.exempt.get(key).is_none_or(|exempt| *exempt == id);
        stages.iter().copied().find(|stage| {
            fits(self.capacity, claim.kind, *stage, *wanted, others) && exemptions(claim, *stage).iter().all(is_free)
        })
    }

    /// Returns whether `later` must wait for the sake of an earlier request, by rules 1 and 2.
    fn holds_back(&self, earlier_id: Id, later: &Entry) -> bool {
        let earlier = &self.entries[&earlier_id];
        let add = |sums: &mut [Usage; 2], claim: &Claim, bytes: u64| {
            *sums[0].of(claim.kind) += bytes;
            if claim.account.is_some() && claim.account == earlier.claim.account {
                *sums[1].of(claim.kind) += bytes;
            }
        };
        let (mut higher, mut overtaking) = ([Usage::default(); 2], [Usage::default(); 2]);
        add(&mut overtaking, &later.claim, later.wanted);
        for (id, Entry { claim, held, .. }) in self.entries.iter().filter(|(id, _)| **id != earlier_id) {
            if claim.level() > later.claim.level() {
                add(&mut higher, claim, *held);
            }
            if *id > earlier_id {
                add(&mut overtaking, claim, *held);
            }
        }
        let fits_beside = |others| fits(self.capacity, earlier.claim.kind, earlier.stage(), earlier.wanted, others);
        fits_beside(higher) && !fits_beside(overtaking)
    }
}
