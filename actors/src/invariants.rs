//! The invariants that a shard checks for every command, in all builds and in simulations.
//!
//! A violation fails that command in the same way as a panic, and affects nothing else.

use sdk::Time;
use sdk::runtime::Op;

/// The key tags that are followed by an account name: those of rows, idempotency records and ordered indexes
/// ([`sdk::runtime::keys`]).
const OF_ACCOUNTS: [u8; 3] = [1, 4, 11];

/// A timer fires at or after its due time, by the group's clock (P13).
pub fn never_early(due: Time, now: Time) -> Result<(), String> {
    if due <= now { Ok(()) } else { Err(format!("a timer fired {} ns early", due.0.abs_diff(now.0))) }
}

/// A command changes only its caller's rows and shared rows, never those of another account.
pub fn own_rows(account: &str, ops: &[Op]) -> Result<(), String> {
    let own = |op: &Op, account| match op {
        Op::Put { key, .. } | Op::Delete { key } => is_open_to(account, key),
        Op::DeleteRange { from, to } => {
            from.first() == to.first() && is_open_to(account, from) && is_open_to(account, to)
        }
    };
    if ops.iter().all(|op| own(op, account) || own(op, "")) {
        return Ok(());
    }
    Err(format!("a command of {account} changes a row of another account"))
}

/// Returns whether `account` may write `key`. The escaped account name is compared without allocating, because this
/// runs for every key that is written.
fn is_open_to(account: &str, key: &[u8]) -> bool {
    let mut key = key.iter().copied();
    if !key.next().is_some_and(|tag| OF_ACCOUNTS.contains(&tag)) {
        return true;
    }
    let mut next_is = |byte| key.next() == Some(byte);
    account.bytes().all(|byte| next_is(byte) && (byte != 0 || next_is(0xff))) && next_is(0) && next_is(1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use sdk::runtime::keys;

    #[test]
    fn an_account_may_write_only_its_own_keys_and_shared_keys() {
        let accounts = ["", "a", "ab", "a\0", "a\0\u{1}"];
        for owner in accounts {
            for key in keys::stored_by(owner).into_iter().chain([keys::once_of(owner)]) {
                for caller in accounts {
                    let allowed = own_rows(caller, &[Op::Delete { key: key.clone().into() }]).is_ok();
                    assert_eq!(allowed, caller == owner || owner.is_empty(), "{caller:?} in {key:?}");
                }
            }
        }
    }

    #[test]
    fn a_range_deletion_must_stay_within_one_account() {
        let rows = |account| keys::RowKey::table(account, "s", "t");
        let range = |from, to| [Op::DeleteRange { from: rows(from).into_bytes(), to: rows(to).end().into() }];
        assert!(own_rows("b", &range("b", "b")).is_ok());
        assert!(own_rows("b", &range("b", "c")).is_err() && own_rows("b", &range("", "b")).is_err());
    }
}
