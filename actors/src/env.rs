//! The environment of a node: the inputs that differ in every run, which simulations replace.
//!
//! Monotonic time is not among them. It comes from tokio, which simulations can pause.

use crate::mutants::{Mutant, Mutants};
use rand::SeedableRng;
use rand::rngs::StdRng;
use std::time::{SystemTime, UNIX_EPOCH};

/// The most messages that are delivered locally after one command. Long work that continues by sending messages to
/// itself therefore still lets other calls run in between.
pub const LOCAL_MESSAGES_MAX: usize = 8;

/// A node's wall clock, randomness and cores.
pub trait Env: Send + Sync + 'static {
    /// Nanoseconds since 1970 by this machine's wall clock.
    fn wall_ns(&self) -> i64;

    /// A new, independently seeded generator.
    fn random(&self) -> StdRng;

    /// The number of cores for the CPU pool. With `None` there is no pool, and `cx.compute` runs inline.
    fn cores(&self) -> Option<usize> {
        None
    }

    /// The most messages in a row that a shard delivers to itself without a commit in between. Simulations lower this
    /// limit, so that messages pass through the outbox even in a cluster with a single group.
    fn local_messages_max(&self) -> usize {
        LOCAL_MESSAGES_MAX
    }

    /// Returns the deliberate faults that are enabled. Only simulations enable any, to prove that they detect them.
    fn mutants(&self) -> Mutants {
        Mutants::default()
    }
}

impl dyn Env {
    /// Whether `mutant` is enabled. Without the `mutants` feature this compiles to `false`.
    pub(crate) fn has(&self, mutant: Mutant) -> bool {
        cfg!(feature = "mutants") && self.mutants().has(mutant)
    }
}

/// The environment of the real machine.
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
