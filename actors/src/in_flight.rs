//! Tracks which request ids have a call in flight on this node, from its arrival until its outcome is certain.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use wire::rpc::RequestId;

type Ids = BTreeMap<(Arc<str>, String), usize>;

#[derive(Default)]
pub(crate) struct InFlight(Mutex<Ids>);

/// Keeps a call registered as in flight. The task that waits for the reply holds the guard, and so does the command
/// until it has an outcome.
#[derive(Clone)]
pub(crate) struct InFlightGuard {
    _held: Arc<Registration>,
}

struct Registration {
    of: Arc<InFlight>,
    key: (Arc<str>, String),
}

impl InFlight {
    /// Registers a call. Returns `None` unless it has a request id that its caller chose.
    pub(crate) fn begin(self: &Arc<InFlight>, account: &Arc<str>, id: &RequestId) -> Option<InFlightGuard> {
        let RequestId::Caller(id) = id else { return None };
        let key = (account.clone(), id.clone());
        *self.lock().entry(key.clone()).or_default() += 1;
        Some(InFlightGuard { _held: Arc::new(Registration { of: self.clone(), key }) })
    }

    /// Whether a call with this id is in flight.
    pub(crate) fn has(&self, account: &Arc<str>, id: &str) -> bool {
        let ids = self.lock();
        // Calls that a handler made under the id count too. Their ids are the id, a space and a number.
        let inner = (account.clone(), format!("{id} "));
        let calls = ids.range(inner.clone()..).next();
        ids.contains_key(&(account.clone(), id.to_string()))
            || calls.is_some_and(|((owner, of), _)| owner == account && of.starts_with(&inner.1))
    }

    fn lock(&self) -> MutexGuard<'_, Ids> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Registration {
    fn drop(&mut self) {
        let mut ids = self.of.lock();
        if let Some(count) = ids.get_mut(&self.key) {
            *count -= 1;
            if *count == 0 {
                ids.remove(&self.key);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_is_in_flight_until_the_last_of_its_calls_is_answered() {
        let (ids, alice): (Arc<InFlight>, Arc<str>) = (Arc::default(), "alice".into());
        let id = RequestId::Caller("k".into());
        let (first, second) = (ids.begin(&alice, &id), ids.begin(&alice, &id));
        let held_by_the_command = first.clone();
        drop(first);
        drop(second);
        assert!(ids.has(&alice, "k") && !ids.has(&"bob".into(), "k") && !ids.has(&alice, "l"));
        drop(held_by_the_command);
        assert!(!ids.has(&alice, "k") && ids.lock().is_empty());
        assert!(ids.begin(&alice, &RequestId::None).is_none());
        let _inner = ids.begin(&alice, &RequestId::Caller("k 0".into()));
        assert!(ids.has(&alice, "k") && !ids.has(&alice, "j") && !ids.has(&alice, ""));
    }
}
