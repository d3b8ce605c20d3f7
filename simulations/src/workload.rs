//! A workload defines what clients do in a simulated cluster and which guarantees they check.

use crate::run::Run;
use std::pin::Pin;

/// A running workload. An error describes the guarantee that was violated.
pub type WorkloadFuture = Pin<Box<dyn Future<Output = Result<(), String>> + Send>>;

/// The name of a workload that only checks an invariant. It ends after the others.
pub const INVARIANT: &str = "invariant";

/// The default time after the last fault within which every call must be answered.
const DEFAULT_WITHIN_MS: u64 = 10_000;

/// A task that calls services during the faults and checks the replies. After the faults it checks the final state.
#[derive(Clone)]
pub struct Workload {
    pub name: &'static str,
    pub run: std::sync::Arc<dyn Fn(Run) -> WorkloadFuture + Send + Sync>,
    /// How long after the last fault the workload may take to finish, in virtual milliseconds.
    pub within_ms: u64,
}

impl Workload {
    pub fn new<F>(name: &'static str, run: impl Fn(Run) -> F + Send + Sync + 'static) -> Workload
    where
        F: Future<Output = Result<(), String>> + Send + 'static,
    {
        Workload { name, run: std::sync::Arc::new(move |on| Box::pin(run(on))), within_ms: DEFAULT_WITHIN_MS }
    }

    /// Sets the time limit after the last fault, for a workload that must wait for a lease to expire.
    pub fn within_ms(self, within_ms: u64) -> Workload {
        Workload { within_ms, ..self }
    }
}

impl std::fmt::Debug for Workload {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name)
    }
}
