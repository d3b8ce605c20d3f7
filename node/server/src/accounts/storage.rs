//! Compares the data of an account with its storage quota, and erases that data when the account is deleted.

use super::api::{Account, Quota};
use super::ask;
use super::private::ErasedRequest;
use super::trust::TRUSTED;
use actors::call::Dispatch;
use actors::system::account_data::EraseRequest;
use std::time::Instant;
use wire::Error;
use wire::endpoint::property::Property;

/// Returns whether the quota with this name limits what `service` stores.
pub fn limits(quota: &str, service: &str, mut properties: impl Iterator<Item = Property>) -> bool {
    let stores_there = |property: Property| matches!(property, Property::StoresIn(other) if other == quota);
    quota.is_empty() || quota == service || properties.any(stores_there)
}

/// Returns whether the account has reached this storage quota, according to the last measurement.
pub fn is_full(account: &Account, quota: &Quota) -> bool {
    quota.bytes > 0 && room(account, quota) == 0
}

/// Returns how many bytes the account had left under this storage quota at the last measurement.
pub fn room(account: &Account, quota: &Quota) -> u64 {
    let meant = account.stored.iter().filter(|stored| quota.service.is_empty() || stored.service == quota.service);
    (quota.bytes - meant.map(|stored| stored.bytes).sum::<i64>()).max(0) as u64
}

/// Erases the data of an account that the registry has just marked as deleted.
pub async fn erase(inside: &dyn Dispatch, account: &str, deadline: Instant) -> Result<Account, Error> {
    // tidy: sleep because no event signals that every node's cached account has expired and that admitted calls have ended
    tokio::time::sleep(2 * TRUSTED).await;
    ask(inside, &EraseRequest { account: account.into() }, deadline).await?;
    ask(inside, &ErasedRequest { account: account.into() }, deadline).await
}
