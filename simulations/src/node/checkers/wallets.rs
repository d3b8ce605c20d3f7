//! Checks wallets. The entries always add up to the balance, and every reply gives the balance after its own entry.

use super::{EntityKey, decoded};
use crate::node::calls::{Call, Done, Kind, Reply};
use services::wallet::{self, BalanceResponse, CreditResponse, Transaction};
use std::collections::BTreeMap;

#[derive(Default)]
pub struct Wallets {
    /// The longest history seen of each wallet, as pairs of a call and its signed amount.
    longest: BTreeMap<EntityKey, Vec<(u64, i64)>>,
}

impl Wallets {
    pub fn ran(&mut self, call: &Call, reply: &Reply) -> Result<(), String> {
        match (&call.kind, reply) {
            (Kind::Balance, Ok(_)) => {
                let BalanceResponse { balance, .. } = decoded(reply)?;
                if balance < 0 { Err(format!("the balance is negative: {balance}")) } else { Ok(()) }
            }
            (Kind::Create, Err(error)) if error.is(&wallet::ALREADY_EXISTS) => Ok(()),
            (Kind::Debit { .. }, Err(error)) if error.is(&wallet::INSUFFICIENT_CREDIT) => Ok(()),
            (_, Err(error)) if error.is(&wallet::INVALID_ACCOUNT) && &*call.entity != wallet::DEFAULT_ID => Ok(()),
            (_, Err(error)) => Err(format!("refused: {error}")),
            (_, Ok(_)) => Ok(()),
        }
    }

    /// Checks the results of two queries that read the same view of the rows.
    pub fn looked(
        &mut self,
        key: EntityKey,
        balance: i64,
        entries: &[Transaction],
        calls: &[Call],
    ) -> Result<(), String> {
        let mut sum = 0i64;
        let mut history = Vec::with_capacity(entries.len());
        for entry in entries {
            sum += entry.amount;
            let token: u64 = entry.reference.trim_start_matches('r').parse().unwrap_or_default();
            let call = calls.get((token as usize).wrapping_sub(1)).ok_or(format!("{key:?}: no call made {entry:?}"))?;
            let amount = match call.kind {
                Kind::Credit { amount } => amount,
                Kind::Debit { amount } => -amount,
                _ => 0,
            };
            if (&call.account, &call.entity, amount) != (&key.0, &key.1, entry.amount) || sum < 0 {
                return Err(format!("{key:?}: {entry:?} (balance {sum}) does not match {}", call.names()));
            }
            if history.iter().any(|(other, _)| *other == token) {
                return Err(format!("{} took effect twice", call.names()));
            }
            history.push((token, entry.amount));
        }
        if sum != balance {
            return Err(format!("{key:?}: the entries add up to {sum}, but the balance is {balance}"));
        }
        let longest = self.longest.entry(key.clone()).or_default();
        let known = longest.len().min(history.len());
        if longest[..known] != history[..known] {
            return Err(format!("{key:?}: the history {history:?} contradicts the earlier {longest:?}"));
        }
        if history.len() > known {
            *longest = history;
        }
        Ok(())
    }

    pub fn at_rest(&self, calls: &[Call]) -> Result<(), String> {
        for call in calls.iter().filter(|call| matches!(call.kind, Kind::Credit { .. } | Kind::Debit { .. })) {
            let key = (call.account.clone(), call.entity.clone());
            let empty = Vec::new();
            let history = self.longest.get(&key).unwrap_or(&empty);
            let place = history.iter().position(|(token, _)| *token == call.token);
            let violation = match (&call.done, place) {
                (Some(Done::Ran(reply @ Ok(_))), Some(place)) => {
                    let returned = decoded::<CreditResponse>(reply)?.balance;
                    let sum: i64 = history[..=place].iter().map(|(_, amount)| amount).sum();
                    (returned != sum).then(|| format!("returned {returned}, but the balance after its entry is {sum}"))
                }
                (Some(Done::Ran(Ok(_))), None) => Some("succeeded, but has no wallet entry".into()),
                (Some(Done::Ran(Err(_)) | Done::NotRun), Some(_)) => Some("failed, but has a wallet entry".into()),
                (Some(Done::Ran(Err(error))), None) if error.is(&wallet::INSUFFICIENT_CREDIT) => {
                    self.check_refused_debit(call, history, calls)
                }
                _ => None,
            };
            if let Some(violation) = violation {
                return Err(format!("{} {violation}", call.names()));
            }
        }
        Ok(())
    }

    /// Checks that the balance was too low at some point while a rejected debit was in flight.
    fn check_refused_debit(&self, call: &Call, history: &[(u64, i64)], calls: &[Call]) -> Option<String> {
        let Kind::Debit { amount } = call.kind else { return None };
        let of = |token: u64| &calls[token as usize - 1];
        let before = |token: u64| of(token).done_at.is_some_and(|at| at < call.issued_at);
        let after = |token: u64| call.done_at.is_some_and(|at| at < of(token).issued_at);
        let low = history.iter().rposition(|(token, _)| before(*token)).map_or(0, |at| at + 1);
        let high = history.iter().position(|(token, _)| after(*token)).unwrap_or(history.len());
        let sums = (0..=history.len()).map(|len| history[..len].iter().map(|(_, amount)| amount).sum::<i64>());
        let ever = sums.enumerate().any(|(len, sum)| (low..=high.max(low)).contains(&len) && sum < amount);
        (!ever).then(|| format!("was refused, although the balance sufficed from entry {low} to entry {high}"))
    }
}
