//! Finds entities and accounts by jumping from key to key, so that the time does not depend on the number of their rows.

use crate::protocol::MigrationPage;
use sdk::Error;
use sdk::migration::Step;
use sdk::runtime::keys::{self, RowKey};
use sdk::runtime::{Order, Rows};
use wire::Bytes;
use wire::error::reasons;

/// How many jumps one task makes.
const SEEKS: usize = 256;

/// Accounts with one entity each, and the key at which the search continues.
type Found = (Vec<(String, String)>, Option<Bytes>);

/// Finds the next entities that have rows in the step's table.
pub(super) fn entities(rows: &dyn Rows, account: Option<&str>, step: &Step, from: &[u8]) -> Result<Found, Error> {
    seek(rows, account, from, SEEKS, |account| RowKey::table(account, step.service, step.table))
}

/// Finds the first account that has rows in `service`.
pub(super) fn first_account(rows: &dyn Rows, service: &str, from: &[u8]) -> Result<MigrationPage, Error> {
    let (mut found, next) = seek(rows, None, from, 1, |account| RowKey::service(account, service))?;
    let account = found.pop().map(|(account, _)| account);
    Ok(MigrationPage { next: next.filter(|_| account.is_none()), account, ..Default::default() })
}

/// Finds up to `limit` entities with rows below the prefix that `within` returns for their account. Shared entities
/// belong to no account, and are left out.
fn seek(
    rows: &dyn Rows,
    account: Option<&str>,
    from: &[u8],
    limit: usize,
    within: impl Fn(&str) -> RowKey,
) -> Result<Found, Error> {
    let all = keys::rows_within(account);
    let (mut found, mut at, end) = (vec![], from.max(&all).to_vec(), keys::successor(&all));
    for _ in 0..SEEKS {
        let first = if at < end { rows.scan(&at, &end, Order::Ascending, 1)?.pop() } else { None };
        let Some((key, _)) = first else { return Ok((found, None)) };
        let malformed = || reasons::STORAGE.refuse("a row has a malformed key");
        let (account, service, _) = keys::parse_service(&key).ok_or_else(malformed)?;
        let prefix = within(&account);
        if account.is_empty() || key[..] >= prefix.end()[..] {
            at = keys::successor(&keys::rows_within(Some(&account)));
        } else if !key.starts_with(prefix.as_bytes()) {
            at = prefix.as_bytes().to_vec();
        } else {
            let row = keys::parse(&key).ok_or_else(malformed)?;
            at = RowKey::entity(&account, &service, &row.table, &row.entity).end();
            found.push((account, row.entity));
        }
        if found.len() == limit {
            break;
        }
    }
    Ok((found, Some(Bytes(at))))
}
