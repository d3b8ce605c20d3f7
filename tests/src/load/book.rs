//! Records the replies that clients received, and compares them with the node's data.

use super::{Op, OpResult};
use anyhow::{Result, bail, ensure};
use std::collections::BTreeMap;

/// An operation and its outcome, as its caller knows it.
#[derive(Clone, Debug)]
pub struct Record {
    pub op: Op,
    pub result: OpResult,
}

/// A transaction as the node lists it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    pub id: String,
    pub amount: i64,
    pub reference: String,
}

/// Checks a wallet's transactions, oldest first, and its balance against all operations on it. Every acknowledged
/// operation must be listed once, with the balance that it returned. An unanswered one must be complete or absent, and
/// nothing else may be listed.
pub fn check_wallet(records: &[&Record], listed: &[Entry], balance: i64) -> Result<()> {
    let mut running_balance = 0_i64;
    let mut by_reference: BTreeMap<&str, (i64, i64)> = BTreeMap::new();
    for entry in listed {
        running_balance += entry.amount;
        ensure!(running_balance >= 0, "overdrawn to {running_balance} by {}", entry.reference);
        if by_reference.insert(&entry.reference, (entry.amount, running_balance)).is_some() {
            bail!("{} is listed twice", entry.reference);
        }
    }
    ensure!(running_balance == balance, "its transactions add up to {running_balance}, its balance is {balance}");
    for Record { op, result } in records {
        let label = op.label.as_str();
        match (result, by_reference.remove(label)) {
            (OpResult::Done(returned), None) => {
                bail!("{label} was acknowledged (balance {returned}), but its transaction is gone")
            }
            (OpResult::Done(returned), Some((amount, after))) => {
                ensure!(amount == op.signed(), "{label} asked for {}, but {amount} is listed", op.signed());
                ensure!(after == *returned, "{label} returned balance {returned}, but the transactions give {after}");
            }
            (OpResult::Unknown, Some((amount, _))) => {
                ensure!(amount == op.signed(), "{label} (no reply) asked for {}, but {amount} is listed", op.signed());
            }
            (OpResult::Unknown, None) => {}
            (result @ (OpResult::Refused(_) | OpResult::NotRun), Some(_)) => {
                bail!("{label} got {result:?}, but is listed")
            }
            (OpResult::Refused(_) | OpResult::NotRun, None) => {}
        }
    }
    match by_reference.into_keys().next() {
        Some(unrequested) => bail!("{unrequested} is listed, but no client requested it"),
        None => Ok(()),
    }
}

/// Checks that earlier transactions are unchanged and in the same positions.
pub fn check_prefix(before: &[Entry], now: &[Entry]) -> Result<()> {
    for (n, entry) in before.iter().enumerate() {
        ensure!(now.get(n) == Some(entry), "transaction {n} changed from {entry:?} to {:?}", now.get(n));
    }
    Ok(())
}

/// Checks a counter that only grows. In sorted order, each reply must exceed the previous one by at least its own
/// increment. Any gap between two replies, or after the last, must be a sum of unanswered increments, each used at most
/// once.
pub fn check_counter(records: &[&Record], value: i64) -> Result<()> {
    let mut done: Vec<(i64, i64, &str)> = vec![];
    let mut unanswered: Vec<i64> = vec![];
    for Record { op, result } in records {
        match result {
            OpResult::Done(returned) => done.push((*returned, op.signed(), &op.label)),
            OpResult::Unknown => unanswered.push(op.signed()),
            OpResult::NotRun => {}
            OpResult::Refused(reason) => {
                bail!("{} was refused ({reason}), but increments must never be refused", op.label)
            }
        }
    }
    done.sort_unstable();
    let mut reached = 0;
    for (returned, by, label) in done {
        let before = returned - by;
        ensure!(before >= reached, "{label} returned {returned} for +{by}, but {reached} had been reached before");
        explain_gap(&mut unanswered, before - reached, label)?;
        reached = returned;
    }
    ensure!(value >= reached, "the counter is {value}, but an increment returned {reached}");
    explain_gap(&mut unanswered, value - reached, "the final read")
}

/// Removes the unanswered increments that add up to `gap`. Small sets are tried first, because they are more likely and
/// quicker to find.
fn explain_gap(unanswered: &mut Vec<i64>, gap: i64, before: &str) -> Result<()> {
    fn find(steps: &[i64], gap: i64, count: usize, chosen: &mut Vec<usize>, from: usize) -> bool {
        if count == 0 {
            return gap == 0;
        }
        for (at, &step) in steps.iter().enumerate().skip(from).filter(|(_, step)| **step <= gap) {
            chosen.push(at);
            if find(steps, gap - step, count - 1, chosen, at + 1) {
                return true;
            }
            chosen.pop();
        }
        false
    }
    let mut chosen = vec![];
    if !(0..=unanswered.len()).any(|count| find(unanswered, gap, count, &mut chosen, 0)) {
        bail!("the counter moved by {gap} before {before}, which no set of unanswered increments explains");
    }
    for at in chosen.into_iter().rev() {
        unanswered.remove(at);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::super::{Action, CallMode};
    use super::*;

    fn record(label: &str, signed: i64, result: OpResult) -> Record {
        let action = match signed {
            1.. => Action::Credit { wallet: 0, amount: signed },
            _ => Action::Debit { wallet: 0, amount: -signed },
        };
        Record { op: Op { action, mode: CallMode::HttpBare, label: label.into() }, result }
    }

    fn entry(reference: &str, amount: i64) -> Entry {
        Entry { id: reference.into(), amount, reference: reference.into() }
    }

    fn wallet(records: &[Record], entries: &[Entry], balance: i64) -> String {
        let checked = check_wallet(&records.iter().collect::<Vec<_>>(), entries, balance);
        checked.err().map(|error| error.to_string()).unwrap_or_default()
    }

    #[test]
    fn a_consistent_wallet_passes() {
        let refused = OpResult::Refused("insufficient_credit".into());
        let records = [
            record("a", 10, OpResult::Done(10)),
            record("b", -4, OpResult::Done(6)),
            record("c", -9, refused),
            record("d", 5, OpResult::Unknown),
            record("e", 7, OpResult::Unknown),
            record("f", 1, OpResult::NotRun),
        ];
        assert_eq!(wallet(&records, &[entry("a", 10), entry("b", -4), entry("e", 7)], 13), "");
    }

    #[test]
    fn every_inconsistency_of_a_wallet_is_reported() {
        let a = || record("a", 10, OpResult::Done(10));
        let rows: [(Record, &[Entry], i64, &str); 10] = [
            (a(), &[], 0, "a was acknowledged (balance 10), but its transaction is gone"),
            (a(), &[entry("a", 10), entry("a", 10)], 20, "a is listed twice"),
            (a(), &[entry("a", 9)], 9, "a asked for 10, but 9 is listed"),
            (a(), &[entry("a", 10)], 11, "its transactions add up to 10, its balance is 11"),
            (
                record("a", 10, OpResult::Done(12)),
                &[entry("a", 10)],
                10,
                "a returned balance 12, but the transactions give 10",
            ),
            (a(), &[entry("a", 10), entry("x", 1)], 11, "x is listed, but no client requested it"),
            (record("a", 10, OpResult::NotRun), &[entry("a", 10)], 10, "a got NotRun, but is listed"),
            (record("a", -5, OpResult::Unknown), &[entry("a", -5)], -5, "overdrawn to -5 by a"),
            (record("a", 5, OpResult::Unknown), &[entry("a", 4)], 4, "a (no reply) asked for 5, but 4 is listed"),
            (
                record("a", 10, OpResult::Refused("no".into())),
                &[entry("a", 10)],
                10,
                r#"a got Refused("no"), but is listed"#,
            ),
        ];
        for (record, entries, balance, want) in rows {
            assert_eq!(wallet(&[record], entries, balance), want);
        }
    }

    #[test]
    fn gaps_in_a_counter_must_be_sums_of_unanswered_increments() {
        let increments = |results: &[(i64, OpResult)], value| {
            let records: Vec<Record> = results.iter().map(|(by, result)| record("i", *by, result.clone())).collect();
            check_counter(&records.iter().collect::<Vec<_>>(), value)
                .err()
                .map(|error| error.to_string())
                .unwrap_or_default()
        };
        let (done, unknown) = (OpResult::Done, OpResult::Unknown);
        assert_eq!(increments(&[(3, done(3)), (4, done(12)), (5, unknown.clone()), (7, unknown.clone())], 19), "");
        assert_eq!(increments(&[(3, done(3)), (5, unknown.clone())], 3), "");
        assert!(
            increments(&[(3, done(3)), (5, unknown.clone())], 13).contains("moved by 10"),
            "an unanswered increment must not count twice"
        );
        assert!(increments(&[(3, done(3))], 0).contains("the counter is 0, but an increment returned 3"));
        assert!(increments(&[(3, done(3)), (3, done(3))], 3).contains("but 3 had been reached before"));
        assert!(increments(&[(3, done(3)), (4, done(8))], 8).contains("moved by 1"));
    }

    #[test]
    fn earlier_transactions_must_not_change() {
        let (a, b) = (entry("a", 1), entry("b", 2));
        check_prefix(std::slice::from_ref(&a), &[a.clone(), b.clone()]).unwrap();
        assert!(check_prefix(&[a.clone(), b.clone()], &[b, a]).is_err());
    }
}
