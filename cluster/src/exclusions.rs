//! A *leadership exclusion* is a reason why a node should lead no group at present. A node that has one transfers its
//! leaderships, and the placement controller gives it no new ones.

use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};

/// A reason why a node should lead no group. The variant names appear in the API, in lower case.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Exclusion {
    /// The log's disk is too slow.
    Slow,
    /// The node is about to stop.
    Stopping,
    /// The disk has too little free space.
    Full,
    /// The clock is too far from those of the other nodes (P13).
    Clock,
    /// All of the node's links are unreliable (P40). Format 6 introduced it.
    Network,
}

const ALL: [Exclusion; 5] =
    [Exclusion::Slow, Exclusion::Stopping, Exclusion::Full, Exclusion::Clock, Exclusion::Network];

/// The current exclusions of a node. The ready loop acts on them, and the node reports them to the placement
/// controller. Clones share the state.
#[derive(Clone, Debug, Default)]
pub struct Exclusions(Arc<AtomicU8>);

impl Exclusions {
    /// Sets or clears an exclusion, and returns whether that changed it.
    pub fn set(&self, reason: Exclusion, holds: bool) -> bool {
        let bit = bit(reason);
        let before = match holds {
            true => self.0.fetch_or(bit, Ordering::Relaxed),
            false => self.0.fetch_and(!bit, Ordering::Relaxed),
        };
        (before & bit != 0) != holds
    }

    /// Whether any exclusion is set.
    pub fn any(&self) -> bool {
        self.0.load(Ordering::Relaxed) != 0
    }

    /// Whether any exclusion other than `reason` is set.
    pub(crate) fn any_but(&self, reason: Exclusion) -> bool {
        self.0.load(Ordering::Relaxed) & !bit(reason) != 0
    }

    /// Returns the exclusions that are set.
    pub fn list(&self) -> Vec<Exclusion> {
        let now = self.0.load(Ordering::Relaxed);
        ALL.into_iter().filter(|reason| now & bit(*reason) != 0).collect()
    }
}

fn bit(reason: Exclusion) -> u8 {
    match reason {
        Exclusion::Slow => 1,
        Exclusion::Stopping => 2,
        Exclusion::Full => 4,
        Exclusion::Clock => 8,
        Exclusion::Network => 16,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exclusions_are_set_and_cleared_independently() {
        let yields = Exclusions::default();
        let same = yields.clone();
        assert!(!yields.any());
        assert!(yields.set(Exclusion::Full, true) && !yields.set(Exclusion::Full, true));
        assert!(same.set(Exclusion::Slow, true));
        assert_eq!(yields.list(), [Exclusion::Slow, Exclusion::Full]);
        assert!(yields.set(Exclusion::Slow, false) && !yields.set(Exclusion::Clock, false));
        assert_eq!(same.list(), [Exclusion::Full]);
    }
}
