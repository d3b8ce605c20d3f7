//! Limits the calls that one account has in flight, so that it cannot occupy the whole node.
//!
//! Calls over the limit are rejected at once and never queued. The limit for all accounts together is enforced by
//! ingress.

use crate::call::limited_as;
use sdk::Error;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::{Arc, Mutex, MutexGuard};
use wire::error::reasons;

const ACCOUNT_MAX: Usage = Usage { calls: 16_384, bytes: 128 << 20 };

/// A number of calls, and the bytes of their bodies.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Usage {
    calls: usize,
    bytes: usize,
}

#[derive(Default)]
pub(super) struct Admission {
    used: Mutex<BTreeMap<Arc<str>, Usage>>,
}

/// Counts a call against its account until it is dropped.
pub(super) struct Permit<'a> {
    admission: &'a Admission,
    account: Arc<str>,
    bytes: usize,
}

impl Admission {
    pub(super) fn admit(&self, account: &Arc<str>, bytes: usize) -> Result<Permit<'_>, Error> {
        let (account, mut used) = (limited_as(account), self.lock());
        let entry = used.entry(account.clone());
        let usage = if let Entry::Occupied(usage) = &entry { *usage.get() } else { Usage::default() };
        let more = usage.with(bytes, ACCOUNT_MAX).ok_or_else(|| {
            reasons::OVERLOADED.refuse("the account has too many calls in flight").retry_after_ms(100)
        })?;
        *entry.or_default() = more;
        Ok(Permit { admission: self, account, bytes })
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<Arc<str>, Usage>> {
        self.used.lock().unwrap_or_else(|broken| broken.into_inner())
    }
}

impl Usage {
    /// The usage with one more call of `bytes`, if that stays within `limit`.
    fn with(self, bytes: usize, limit: Usage) -> Option<Usage> {
        let more = Usage { calls: self.calls + 1, bytes: self.bytes + bytes };
        (more.calls <= limit.calls && more.bytes <= limit.bytes).then_some(more)
    }

    fn without(self, bytes: usize) -> Usage {
        Usage { calls: self.calls - 1, bytes: self.bytes - bytes }
    }
}

impl Drop for Permit<'_> {
    fn drop(&mut self) {
        let mut used = self.admission.lock();
        let Some(usage) = used.get_mut(&self.account) else { return };
        *usage = usage.without(self.bytes);
        if usage.calls == 0 {
            used.remove(&self.account);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_account_has_its_own_limit_and_finished_calls_release_their_permits() {
        let admission = Arc::new(Admission::default());
        let (a, b): (Arc<str>, Arc<str>) = ("a".into(), "b".into());
        let held: Vec<_> =
            (0..ACCOUNT_MAX.calls).map(|_| admission.admit(&a, 1).unwrap_or_else(|e| panic!("{e}"))).collect();
        assert!(admission.admit(&a, 1).err().is_some_and(|e| e.is(&reasons::OVERLOADED)));
        assert!(admission.admit(&b, 1).is_ok());
        assert!(admission.admit(&b, ACCOUNT_MAX.bytes + 1).is_err());
        drop(held);
        assert!(admission.lock().is_empty());
    }
}
