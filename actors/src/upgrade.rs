//! The one rule for a cluster whose stored data is older than this release's services can read.
//!
//! Until every node has registered with the new binary, nothing may be written that the previous release cannot read,
//! because the operator can still go back. So no service runs, and no background task writes.

use cluster::meta::Meta;
use wire::error::reasons::UPGRADE_PENDING;
use wire::{Error, Format};

/// Returns whether services, and everything else that writes new kinds of data, must wait for the upgrade.
pub fn is_pending(meta: &Meta) -> bool {
    // Gate: services.
    meta.active < Format::V8
}

/// Refuses an operation with 503 `upgrade_pending` while the upgrade [is pending](is_pending).
pub fn check(meta: &Meta) -> Result<(), Error> {
    if !is_pending(meta) {
        return Ok(());
    }
    let detail = "the cluster is being upgraded; `commons doctor` shows what it waits for";
    Err(UPGRADE_PENDING.refuse(detail).retry_after_ms(1000))
}
