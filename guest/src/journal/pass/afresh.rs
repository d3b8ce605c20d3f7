//! Empties a journal, so that the next attempt runs *afresh*: it observes everything again, and only its writes with a
//! key have the request ids of earlier ones.

use super::Pass;
use crate::journal::entry::{Entry, Write};
use crate::journal::mutants::Mutant;
use std::collections::BTreeMap;

impl Pass {
    /// Returns why an attempt on an empty journal could pay twice, or deliver after a refund.
    pub fn risk_of_emptying(&self) -> Option<String> {
        let paid = self.find_payments();
        let last = paid.payments.last().filter(|_| !Mutant::EmptyAfterPayment.is_on())?.name();
        if let Some(unnamed) = paid.payments.iter().find(|write| write.key.is_empty()) {
            return Some(format!("its call {} may have made a payment without a key", unnamed.name()));
        }
        let may_follow_failure = paid.follows_failure || self.entries.contains(&Entry::Incomplete);
        if may_follow_failure {
            return Some(format!("its call {last} may have made a payment after a request had failed"));
        }
        paid.refund.map(|refund| format!("its call {} may have made a refund", refund.name()))
    }

    /// Returns the number of the operator's last request to empty the journal, or 0.
    pub fn emptied_for(&self) -> u32 {
        let number = |entry: &Entry| if let Entry::Emptied(number) = entry { Some(*number) } else { None };
        self.entries.iter().find_map(number).unwrap_or(0)
    }

    /// Returns a pass over the emptied journal, which is not yet stored. Without `renews`, refused payments stay refused.
    pub fn emptied(&self, number: u32, renews: bool) -> Pass {
        let Some(Entry::Caller(caller)) = self.entries.first() else {
            unreachable!("a journal begins with its caller")
        };
        let label = self.entries.iter().rev().find_map(Entry::label).unwrap_or_default();
        let keeps_id =
            |write: &Write| (!write.key.is_empty() || !renews && self.may_pay(write)) && !Mutant::RenewKeyed.is_on();
        let mut entries = vec![];
        let mut renewals = BTreeMap::<String, u32>::new();
        let mut renew = |short_id: String, count: u32| {
            let most = renewals.entry(short_id).or_default();
            *most = count.max(*most);
        };
        for entry in &self.entries {
            match (entry, entry.used_id()) {
                (_, Some(write)) if keeps_id(write) => {
                    let kept = Entry::Kept(write.clone());
                    if !entries.contains(&kept) {
                        entries.push(kept);
                    }
                }
                (_, Some(write)) => renew(write.short_id(&caller.id, label), write.renewals + 1),
                (Entry::Renewed(short_id, count), _) => renew(short_id.clone(), *count),
                (Entry::Guard(write, _), _) if keeps_id(write) => entries.push(entry.clone()),
                (Entry::Caller(_) | Entry::Label(_), _) => entries.push(entry.clone()),
                _ => {}
            }
        }
        renewals.retain(|_, _| !Mutant::KeepUnkeyed.is_on());
        entries.extend(renewals.into_iter().map(|(short_id, count)| Entry::Renewed(short_id, count)));
        entries.push(Entry::Emptied(number));
        Pass { setup: self.setup.clone(), ..Pass::new(entries, 0) }
    }

    /// Returns whether a write has the key of one from before the journal was emptied, but another body. Its entity
    /// would notice that only if it is the same entity.
    pub(super) fn changes_kept_write(&self, write: &Write) -> bool {
        let kept = || {
            let all = self.entries.iter().filter_map(Entry::kept);
            all.filter(|old| {
                !old.key.is_empty() && old.has_endpoint_and_key_of(write) && old.renewals == write.renewals
            })
        };
        let is_repeated = |old: &Write| self.entries.iter().any(|entry| entry.write() == Some(old));
        kept().all(|old| old.body != write.body) && !kept().all(is_repeated)
    }
}
