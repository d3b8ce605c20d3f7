//! Limits the bytes that a node stores for an account's visitors, which the account's quota does not count.

use sdk::{Cx, Time};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

const DAY: Duration = Duration::from_secs(24 * 3600);
/// The approximate size of a stored value without its content.
const OVERHEAD_BYTES: usize = 512;

/// For each account, when its budget is renewed, and how many bytes it has used.
#[derive(Default)]
pub struct DailyBudget(Mutex<BTreeMap<Arc<str>, (Time, usize)>>);

impl DailyBudget {
    /// Counts `bytes` unless the day's total would exceed `bytes_max`, and returns whether it did.
    pub fn spend(&self, cx: &Cx, bytes: usize, bytes_max: usize) -> bool {
        let now = cx.node_context().now();
        let mut budgets = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let (renewed, used) = budgets.entry(wire::installation::host(&cx.account()).into()).or_default();
        if *renewed <= now {
            (*renewed, *used) = (now.plus(DAY), 0);
        }
        let has_room = *used + bytes <= bytes_max;
        *used += if has_room { OVERHEAD_BYTES + bytes } else { 0 };
        has_room
    }
}
