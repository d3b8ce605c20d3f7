//! The environment of a node: the inputs that differ in every run, which simulations replace.
//!
//! Monotonic time is not among them. It comes from tokio, which simulations can pause.

use crate::mutants::{Mutant, Mutants};
use rand::SeedableRng;
use rand::rngs::StdRng;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// The most messages that are delivered locally after one command. Long work that continues by sending messages to
/// itself therefore still lets other calls run in between.
pub const LOCAL_MESSAGES_MAX: usize = 8;

/// How long one entity's commands may run in a round of a shard while another entity waits.
pub const SHARE_TIME: Duration = Duration::from_millis(1);

/// A node's wall clock, randomness and cores.
pub trait Env: Send + Sync + 'static {
    /// Nanoseconds since 1970 by this machine's wall clock.
    fn wall_ns(&self) -> i64;

    /// How long the machine has been suspended since it booted. The monotonic clock does not count that time.
    fn time_slept(&self) -> Duration {
        Duration::ZERO
    }

    /// Whether the kernel says that a time server keeps the wall clock right.
    fn is_clock_synchronised(&self) -> bool {
        false
    }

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

    /// An entity's time in a round of a shard. A command takes no time in a simulation, so some lower this to zero.
    fn share_time(&self) -> Duration {
        SHARE_TIME
    }

    /// About how many bytes a regrouping copies in one step. Simulations lower this, so that it takes many.
    fn copy_step_bytes(&self) -> usize {
        2 << 20
    }

    /// Is called after each commit of a migration, so that tests can end the process there.
    fn after_migration_commit(&self) {}

    /// Is called after each step of a regrouping, for the same purpose.
    fn after_regrouping_step(&self, _step: &str) {}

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

    #[cfg(all(target_os = "linux", target_pointer_width = "64"))]
    fn time_slept(&self) -> Duration {
        linux::read_clock(linux::CLOCK_BOOTTIME).saturating_sub(linux::read_clock(linux::CLOCK_MONOTONIC))
    }

    #[cfg(all(target_os = "linux", target_pointer_width = "64"))]
    fn is_clock_synchronised(&self) -> bool {
        linux::is_clock_synchronised()
    }

    fn random(&self) -> StdRng {
        StdRng::from_os_rng()
    }

    fn cores(&self) -> Option<usize> {
        Some(std::thread::available_parallelism().map_or(1, usize::from))
    }

    /// With `COMMONS_TEST_MIGRATION_KILL=N`, the process ends abruptly after N commits.
    fn after_migration_commit(&self) {
        static COMMITS: AtomicU64 = AtomicU64::new(0);
        let limit = std::env::var("COMMONS_TEST_MIGRATION_KILL").ok().and_then(|limit| limit.parse().ok());
        if limit == Some(COMMITS.fetch_add(1, Ordering::Relaxed) + 1) {
            std::process::abort();
        }
    }

    /// With `COMMONS_TEST_REGROUPING_KILL=FILE`, the process ends abruptly after the step that the file names. It deletes
    /// the file first, so that the next leader goes on.
    fn after_regrouping_step(&self, step: &str) {
        let Some(file) = std::env::var_os("COMMONS_TEST_REGROUPING_KILL") else { return };
        if std::fs::read(&file).is_ok_and(|named| named == step.as_bytes()) && std::fs::remove_file(file).is_ok() {
            std::process::abort();
        }
    }
}

/// These calls go through the C library, as those of `std::time` do, so that a preloaded library can shift all clocks.
#[cfg(all(target_os = "linux", target_pointer_width = "64"))]
#[allow(unsafe_code)]
mod linux {
    use std::time::Duration;

    pub const CLOCK_MONOTONIC: i32 = 1;
    pub const CLOCK_BOOTTIME: i32 = 7;
    /// The state of a clock that is not synchronised. The lower states differ only in their leap seconds.
    const TIME_ERROR: i32 = 5;

    unsafe extern "C" {
        fn clock_gettime(clock: i32, time: *mut u64) -> i32;
        fn adjtimex(state: *mut u64) -> i32;
    }

    pub fn read_clock(clock: i32) -> Duration {
        let mut time = [0; 2];
        // SAFETY: `struct timespec` consists of two longs here.
        unsafe { clock_gettime(clock, time.as_mut_ptr()) };
        Duration::from_secs(time[0]) + Duration::from_nanos(time[1])
    }

    /// Also returns false if a sandbox forbids the call.
    pub fn is_clock_synchronised() -> bool {
        let mut state = [0; 26];
        // SAFETY: `struct timex` has 208 bytes here. Its field `modes` is zero, so the call changes nothing.
        (0..TIME_ERROR).contains(&unsafe { adjtimex(state.as_mut_ptr()) })
    }
}
