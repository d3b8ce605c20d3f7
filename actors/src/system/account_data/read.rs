//! The read-only steps of account data tasks, which any replica can run.

use super::{account_call, holding, portable_service};
use crate::call::Call;
use crate::protocol::AccountStep;
use crate::rows::of_installations;
use crate::shard::{account_rows, is_exempt};
use crate::system::walk::{range_below, walk, walk_ranges};
use crate::system::{System, migration};
use sdk::runtime::account_key::{AccountKey, KEY};
use sdk::runtime::keys::{self, RowKey};
use sdk::runtime::portable::AccountData;
use sdk::runtime::{Order, Rows};
use sdk::{Error, Service};
use std::ops::Range;
use std::time::Instant;
use wire::endpoint::property::Property;
use wire::error::reasons;
use wire::ids::GroupId;

/// The table in which functions and apps store what their visitors may retry. It has a budget of its own, so that
/// visitors cannot fill the account's quota.
const VISITOR_JOURNAL: &str = "visitor_journal";
/// The name under which the idempotency records with such a budget are counted.
pub(super) const EXEMPT: &str = "exempt";

/// Returns whether visitors can fill this table. The log of a function or an app keeps only its newest lines, and
/// the counts of its rate limits expire.
fn is_filled_by_visitors(system: &System, service: &str, table: &str) -> bool {
    let properties = || system.services.get(service).map(|service| service.definition.properties());
    [VISITOR_JOURNAL, "log", "limit_counts"].contains(&table)
        && properties().unwrap_or_default().contains(&Property::ServesVisitors)
}

/// Returns the prefixes of all keys that name the account.
pub(super) fn prefixes(system: &System, account: &str) -> Vec<Vec<u8>> {
    let of_shards = system.services.iter().flat_map(|service| account_rows::prefixes(account, service.name()));
    let of_runtime = of_shards.chain([keys::once_of(account)]).chain(migration::rows::of_account(account));
    keys::stored_by(account).into_iter().chain(of_runtime).collect()
}

pub(super) fn list_installations(system: &System, rows: &dyn Rows, host: &str) -> Result<AccountStep, Error> {
    let mut step = AccountStep::default();
    for prefix in prefixes(system, host) {
        installations_under(rows, prefix)?.into_iter().for_each(|id| step.count(id, 1, 0));
    }
    Ok(step)
}

/// Returns the ids of the installations that have keys of the same kind as their host has under `prefix`.
pub(super) fn installations_under(rows: &dyn Rows, prefix: Vec<u8>) -> Result<Vec<String>, Error> {
    let (prefix, mut ids) = (of_installations(prefix), vec![]);
    let (mut at, end) = (prefix.clone(), keys::successor(&prefix));
    while let Some((key, _)) = rows.scan(&at, &end, Order::Ascending, 1)?.pop() {
        let broken = || reasons::STORAGE.refuse("a row has a key that names no account");
        let (id, rest) = keys::unescape(&key[prefix.len()..]).ok_or_else(broken)?;
        ids.push(String::from_utf8_lossy(&id).into_owned());
        at = keys::successor(&key[..key.len() - rest.len()]);
    }
    Ok(ids)
}

pub(super) fn count_rows(
    system: &System,
    rows: &dyn Rows,
    account: &str,
    with_installations: bool,
    from: &[u8],
) -> Result<AccountStep, Error> {
    let (mut step, mut prefixes) = (AccountStep::default(), Vec::from(keys::stored_by(account)));
    if with_installations {
        prefixes.extend(keys::stored_by(account).map(of_installations));
    }
    step.next = walk(rows, prefixes, from, &mut |key, value| {
        let service = keys::service_of(&key).unwrap_or_default();
        // An imported encryption key is stored in every group, and does not count as the account's data.
        if keys::parse(&key).is_none_or(|at| at.table != KEY && !is_filled_by_visitors(system, &service, &at.table)) {
            step.count(service, 1, (key.len() + value.len()) as u64);
        }
        Ok(0)
    })?;
    Ok(step)
}

pub(super) fn count_records(rows: &dyn Rows, account: &str, from: &[u8]) -> Result<AccountStep, Error> {
    let mut step = AccountStep::default();
    let prefixes = vec![keys::once_of(account), of_installations(keys::once_of(account))];
    step.next = walk(rows, prefixes, from, &mut |key, value| {
        let name = if is_exempt(value.clone()) { EXEMPT } else { "" };
        step.count(name.into(), 1, (key.len() + value.len()) as u64);
        Ok(0)
    })?;
    Ok(step)
}

pub(super) fn count_messages(rows: &dyn Rows, account: &str, service: &str, from: &[u8]) -> Result<AccountStep, Error> {
    let mut step = AccountStep::default();
    step.next = walk(rows, vec![account_rows::MESSAGES.into()], from, &mut |key, value| {
        if account_rows::is_message_of(account, service, &key, &value)? {
            step.count(service.into(), 1, value.len() as u64);
        }
        Ok(0)
    })?;
    Ok(step)
}

/// Returns the ranges of keys in which an account may have rows of a service, without the rows of some tables.
fn exported_ranges(service: &Service, account: &str, without_tables: &[String]) -> Vec<Range<Vec<u8>>> {
    let range_of = |prefix: RowKey| range_below(prefix.as_bytes().to_vec());
    let mut ranges: Vec<_> = AccountData::shared(service).map(range_of).collect();
    let left_out = service.tables().iter().filter(|table| without_tables.iter().any(|name| name == table.name));
    let mut gaps: Vec<_> = left_out.map(|table| RowKey::table(account, service.name(), table.name)).collect();
    gaps.sort();
    let mut rest = range_of(RowKey::service(account, service.name()));
    for gap in gaps.into_iter().map(range_of) {
        ranges.push(rest.start..gap.start);
        rest.start = gap.end;
    }
    ranges.push(rest);
    ranges
}

pub(super) async fn export(
    system: &System,
    group: GroupId,
    call: &Call,
    name: &str,
    without_tables: &[String],
    from: &[u8],
    until: Instant,
) -> Result<AccountStep, Error> {
    let service = portable_service(system, name)?;
    let holding = holding(system, service, call);
    // The read is made as a call to the service, because rows expire by the clock of their own service.
    let call = &account_call(service, call, "Export")?;
    let read_step = |rows: &dyn Rows, now: sdk::Time| {
        let key = AccountKey::read(rows, &system.local.key, &call.account, name)?;
        let mut step = AccountStep { key: wire::Bytes(wire::endpoint::encode(&key)?), now, ..AccountStep::default() };
        let ranges = exported_ranges(&service.definition, &call.account, without_tables);
        step.next = walk_ranges(rows, ranges, from, &mut |key, value| {
            let Some(row) = holding.export(&key, value, now.0)? else { return Ok(0) };
            let json_bytes = row.key_json.len() + row.value_json.len();
            step.rows.push(row);
            Ok(json_bytes)
        })?;
        Ok(step)
    };
    Ok(system.local.read(group, call, until, read_step).await?.0)
}
