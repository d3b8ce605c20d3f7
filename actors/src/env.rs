//! What differs in every run of a node. Steady time is not among it: that is tokio's, which can be held.

use crate::shard::{Mutant, Mutants};
use rand::SeedableRng;
use rand::rngs::StdRng;
use std::time::{SystemTime, UNIX_EPOCH};

/// A node's wall clock, and chance. A simulation brings its own.
pub trait Env: Send + Sync + 'static {
    /// Nanoseconds since 1970, by this machine.
    fn wall_ns(&self) -> i64;

    /// A generator nobody else has.
    fn random(&self) -> StdRng;

    /// Cores for the CPU pool. `None`: there are no threads, and `cx.compute` runs on the spot.
    fn cores(&self) -> Option<usize> {
        None
    }

    /// Wrong turns that its shards take: none, but where a simulation proves that it would notice.
    fn mutants(&self) -> Mutants {
        Mutants::default()
    }
}

impl dyn Env {
    /// Whether the rule is left out. Without the feature not even the call is made.
    pub(crate) fn has(&self, mutant: Mutant) -> bool {
        cfg!(feature = "mutants") && self.mutants().has(mutant)
    }
}

/// The machine this process runs on.
#[derive(Clone, Copy, Debug)]
pub struct SystemEnv;

impl Env for SystemEnv {
    fn wall_ns(&self) -> i64 {
        let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        i64::try_from(since.as_nanos()).unwrap_or(i64::MAX)
    }

    fn random(&self) -> StdRng {
        StdRng::from_os_rng()
    }

    fn cores(&self) -> Option<usize> {
        Some(std::thread::available_parallelism().map_or(1, usize::from))
    }
}
