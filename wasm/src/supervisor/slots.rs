//! Limits how many guests run at once, for each account and for the node.

use crate::lock;
use service_support_guest::engine::Failure;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, timeout_at};

const ACCOUNT_MAX: usize = 32;
const NODE_MAX: usize = 256;
/// The longest wait for a slot. It is short, because guests that call each other may hold all slots while they wait.
const WAIT: Duration = Duration::from_secs(2);

pub struct Slots {
    node: Arc<Semaphore>,
    accounts: PerAccount,
}

/// A permit to run one guest.
pub struct Slot {
    _permits: [OwnedSemaphorePermit; 2],
}

/// A semaphore for each account, which exists while it is in use.
pub struct PerAccount {
    permits: usize,
    semaphores: Mutex<BTreeMap<String, Weak<Semaphore>>>,
}

impl PerAccount {
    pub fn new(permits: usize) -> PerAccount {
        PerAccount { permits, semaphores: Mutex::default() }
    }

    pub fn of(&self, account: &str) -> Arc<Semaphore> {
        let mut semaphores = lock(&self.semaphores);
        semaphores.get(account).and_then(Weak::upgrade).unwrap_or_else(|| {
            let semaphore = Arc::new(Semaphore::new(self.permits));
            semaphores.retain(|_, semaphore| semaphore.strong_count() > 0);
            semaphores.insert(account.into(), Arc::downgrade(&semaphore));
            semaphore
        })
    }
}

impl Slots {
    pub fn new() -> Slots {
        Slots { node: Arc::new(Semaphore::new(NODE_MAX)), accounts: PerAccount::new(ACCOUNT_MAX) }
    }

    /// Waits in the account's queue first, so that one account's backlog delays no other account.
    pub async fn take(&self, account: &str, until: Instant) -> Result<Slot, Failure> {
        let until = until.min(Instant::now() + WAIT);
        let take = async |semaphore: Arc<Semaphore>, who: &str, max: usize| {
            let permit = timeout_at(until, semaphore.acquire_owned()).await.ok().and_then(Result::ok);
            permit.ok_or_else(|| Failure::Busy(format!("{who} may run at most {max} calls of functions at once")))
        };
        let own = take(self.accounts.of(account), "on one node, an account", ACCOUNT_MAX).await?;
        Ok(Slot { _permits: [own, take(self.node.clone(), "a node", NODE_MAX).await?] })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn one_account_cannot_take_the_slots_of_another() {
        let (slots, mut held) = (Slots::new(), Vec::new());
        for _ in 0..ACCOUNT_MAX {
            held.push(slots.take("a", Instant::now() + WAIT).await.unwrap());
        }
        assert!(matches!(slots.take("a", Instant::now()).await, Err(Failure::Busy(_))));
        assert!(slots.take("b", Instant::now() + WAIT).await.is_ok());
        held.pop();
        assert!(slots.take("a", Instant::now() + WAIT).await.is_ok());
    }
}
