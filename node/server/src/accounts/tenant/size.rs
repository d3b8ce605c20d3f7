//! Measures the data of an account for its storage quota.
//!
//! The size is measured periodically instead of being updated by each command, because range deletes and expiry remove
//! rows without reading them.

use super::Tenant;
use crate::accounts::api::{Account, Stored};
use crate::accounts::ask;
use crate::accounts::private::MeasuredRequest;
use crate::deadline::DEADLINE_MAX;
use actors::call::Dispatch;
use actors::system::account_data::StoredRequest;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};
use wire::Error;

/// The service name under which stored replies (P5) are measured. They count towards the quota of the whole account.
const KEPT: &str = "~replies";
const REST_MIN: Duration = Duration::from_secs(1);
/// Measuring an account's size reads all of its rows. The pause after a measurement is therefore this many times as
/// long as the measurement took.
const REST_FACTOR: u32 = 50;
/// The time limit of one measurement. It is much longer than that of a call, because otherwise the quota of an account
/// with very many rows could not be enforced.
const MEASURING_MAX: Duration = Duration::from_secs(3600);

/// Measures an account that has a storage quota, whenever it has written or tried to write through this node. Never
/// returns.
pub async fn watch(tenant: &Tenant) {
    loop {
        let (began, snapshot) = (Instant::now(), tenant.latest());
        if snapshot.account.quotas.iter().any(|quota| quota.bytes > 0)
            && tenant.wrote.swap(false, Ordering::Relaxed)
            && let Err(error) = measure(&*tenant.inside, &snapshot.account).await
        {
            tracing::warn!(account = &*tenant.name, %error, "cannot measure the account's stored bytes");
            tenant.wrote.store(true, Ordering::Relaxed);
        }
        // tidy: sleep because the pause between measurements is proportional to their cost
        tokio::time::sleep((began.elapsed() * REST_FACTOR).clamp(REST_MIN, 5 * DEADLINE_MAX)).await;
    }
}

async fn measure(inside: &dyn Dispatch, account: &Account) -> Result<(), Error> {
    let deadline = Instant::now() + MEASURING_MAX;
    let told = ask(inside, &StoredRequest { account: account.account.clone() }, deadline).await?;
    let counted = told.kept_bytes - told.exempt_bytes;
    let kept = (counted > 0).then(|| Stored { service: KEPT.into(), bytes: counted as i64 });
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
