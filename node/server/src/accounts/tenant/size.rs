//! Measures the data of an account for its storage quota.
//!
//! The size is measured periodically instead of being updated by each command, because range deletes and expiry remove
//! rows without reading them. Between two measurements, every byte that is written counts as growth. Once that could
//! have filled a quota, writes wait for the next measurement.

use super::Tenant;
use crate::accounts::api::{Account, Stored};
use crate::accounts::private::MeasuredRequest;
use crate::accounts::refusals::too_many;
use crate::accounts::trust::LOOKUP_TIMEOUT;
use crate::accounts::{ask, storage};
use crate::deadline::DEADLINE_MAX;
use actors::call::Dispatch;
use actors::system::account_data::StoredRequest;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};
use tokio::sync::Notify;
use tokio::time::{timeout, timeout_at};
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

/// How long a write waits for a measurement.
const WAIT_MAX: Duration = Duration::from_secs(5);
/// So that an account near its quota is not measured after every write, it may always write this part of the quota
/// between two measurements, and at least `GROWTH_BYTES_MIN`.
const GROWTH_PARTS: u64 = 16;
const GROWTH_BYTES_MIN: u64 = 1 << 20;

/// The bytes that an account with a storage quota has written through this node.
#[derive(Default)]
pub(super) struct Writes {
    admitted: AtomicU64,
    finished: AtomicU64,
    /// The bytes that had finished when the latest measurement began.
    measured: AtomicU64,
    measurement_wanted: Notify,
    measurement_done: Notify,
}

/// A write in flight.
pub struct Growth {
    tenant: Arc<Tenant>,
    bytes: u64,
}

impl Growth {
    /// Waits until it is known whether the account has room. The caller still has to refuse a full account.
    pub async fn admit(tenant: &Arc<Tenant>, bytes: usize, deadline: Instant) -> Result<Growth, Error> {
        let (writes, until) = (&tenant.writes, deadline.min(Instant::now() + WAIT_MAX));
        loop {
            let done = writes.measurement_done.notified();
            // The snapshot is read second, so that it is at least as new as this count.
            let measured = writes.measured.load(Ordering::Acquire);
            let unmeasured = writes.admitted.load(Ordering::Relaxed).saturating_sub(measured);
            if unmeasured < growth_max(&tenant.latest().account) {
                writes.admitted.fetch_add(bytes as u64, Ordering::Relaxed);
                return Ok(Growth { tenant: tenant.clone(), bytes: bytes as u64 });
            }
            tenant.wrote.store(true, Ordering::Relaxed);
            writes.measurement_wanted.notify_one();
            let busy =
                |_| too_many("the account may have reached its storage quota, and is being measured".into(), 1000);
            timeout_at(until.into(), done).await.map_err(busy)?;
        }
    }
}

impl Drop for Growth {
    fn drop(&mut self) {
        self.tenant.writes.finished.fetch_add(self.bytes, Ordering::Relaxed);
    }
}

/// Returns how many bytes the account may write after its latest measurement.
fn growth_max(account: &Account) -> u64 {
    let quotas = account.quotas.iter().filter(|quota| quota.bytes > 0);
    let of_each = quotas.map(|quota| storage::room(account, quota).max(quota.bytes as u64 / GROWTH_PARTS));
    of_each.min().unwrap_or(u64::MAX).max(GROWTH_BYTES_MIN)
}

/// Measures an account that has a storage quota, whenever it has written or tried to write through this node. Never
/// returns.
pub async fn watch(tenant: &Tenant) {
    loop {
        let (began, snapshot) = (Instant::now(), tenant.latest());
        if snapshot.account.quotas.iter().any(|quota| quota.bytes > 0)
            && tenant.wrote.swap(false, Ordering::Relaxed)
            && let Err(error) = measure_writes(tenant, &snapshot.account).await
        {
            tracing::warn!(account = &*tenant.name, %error, "cannot measure the account's stored bytes");
            tenant.wrote.store(true, Ordering::Relaxed);
        }
        let rest = (began.elapsed() * REST_FACTOR).clamp(REST_MIN, 5 * DEADLINE_MAX);
        let _ = timeout(rest, tenant.writes.measurement_wanted.notified()).await;
    }
}

async fn measure_writes(tenant: &Tenant, account: &Account) -> Result<(), Error> {
    let finished = tenant.writes.finished.load(Ordering::Relaxed);
    measure(&*tenant.inside, account).await?;
    tenant.within(Duration::ZERO, Instant::now() + LOOKUP_TIMEOUT).await?;
    tenant.writes.measured.store(finished, Ordering::Release);
    tenant.writes.measurement_done.notify_waiters();
    Ok(())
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
