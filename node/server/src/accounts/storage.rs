//! An account's data as a whole: measured for its quota, and erased.
//!
//! Bytes are measured, not booked with each command: a range is deleted and a row expires without anybody reading it.

use super::api::{Account, Quota, Stored};
use super::ask;
use super::private::{ErasedRequest, MeasuredRequest};
use super::tenant::{TRUSTED, Tenant};
use crate::deadline::DEADLINE_MAX;
use actors::call::Dispatch;
use actors::system::account_data::{EraseRequest, StoredRequest};
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};
use wire::Error;

/// Kept replies are charged (P5) as one more service: to the quota of the whole account.
const KEPT: &str = "~replies";
const REST_MIN: Duration = Duration::from_secs(1);
/// Measuring reads every row: a node rests so many times as long as that took.
const REST_FACTOR: u32 = 50;

/// As last measured.
pub fn is_full(account: &Account, quota: &Quota) -> bool {
    let meant = account.stored.iter().filter(|stored| quota.service.is_empty() || stored.service == quota.service);
    quota.bytes > 0 && meant.map(|stored| stored.bytes).sum::<i64>() >= quota.bytes
}

/// Measures an account with a quota of bytes after it has written, or tried to, through this node. Never returns.
pub async fn watch(tenant: &Tenant) {
    loop {
        let (began, snapshot) = (Instant::now(), tenant.latest());
        if snapshot.account.quotas.iter().any(|quota| quota.bytes > 0)
            && tenant.wrote.swap(false, Ordering::Relaxed)
            && let Err(error) = measure(&*tenant.inside, &snapshot.account).await
        {
            tracing::warn!(account = &*tenant.name, %error, "cannot measure what the account stores");
            tenant.wrote.store(true, Ordering::Relaxed);
        }
        // tidy: sleep because measuring is paced by what it costs
        tokio::time::sleep((began.elapsed() * REST_FACTOR).clamp(REST_MIN, 5 * DEADLINE_MAX)).await;
    }
}

async fn measure(inside: &dyn Dispatch, account: &Account) -> Result<(), Error> {
    let deadline = Instant::now() + DEADLINE_MAX;
    let told = ask(inside, &StoredRequest { account: account.account.clone() }, deadline).await?;
    let kept = (told.kept_bytes > 0).then(|| Stored { service: KEPT.into(), bytes: told.kept_bytes as i64 });
    let stored: Vec<_> = told
        .services
        .into_iter()
        .map(|of| Stored { service: of.service, bytes: of.bytes as i64 })
        .chain(kept)
        .collect();
    if stored != account.stored {
        ask(inside, &MeasuredRequest { account: account.account.clone(), stored }, deadline).await?;
    }
    Ok(())
}

/// Of an account that the registry has just closed.
pub async fn erase(inside: &dyn Dispatch, account: &str, deadline: Instant) -> Result<Account, Error> {
    // tidy: sleep because only time says that no door trusts a copy from before; as long again for what they had let in
    tokio::time::sleep(2 * TRUSTED).await;
    ask(inside, &EraseRequest { account: account.into() }, deadline).await?;
    ask(inside, &ErasedRequest { account: account.into() }, deadline).await
}
