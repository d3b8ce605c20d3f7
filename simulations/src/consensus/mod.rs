//! The consensus world, which tests the consensus core alone, with a virtual clock and simulated disks and network.
//!
//! A seed determines the faults, and checkers run after every step. A final phase without faults checks that every
//! group recovers.

pub mod checkers;
mod client_state;
mod clients;
mod disk;
mod faults;
mod healing;
mod holds;
pub(crate) mod network;
mod node;
mod plan;
mod rng;
mod rows;
#[cfg(test)]
mod tests;
mod trace;
mod world;

pub use plan::{Kind, Plan, Sabotage};
pub use rng::Rng;
pub use trace::{Trace, checksum};
pub use world::World;

use std::panic::{AssertUnwindSafe, catch_unwind};

/// The statistics of a run that passed. It serializes as its counts.
#[derive(Clone, Debug, serde::Serialize)]
pub struct Report {
    #[serde(skip)]
    pub trace_hash: u64,
    #[serde(skip)]
    pub trace: Option<String>,
    pub turns: u64,
    pub crashes: u64,
    pub pauses: u64,
    pub cuts: u64,
    pub failovers: u64,
    pub installs: u64,
    pub changes: u64,
    pub elections: u64,
    pub committed: u64,
    pub not_run: u64,
    pub unknown: u64,
    pub reads: u64,
    pub lease_reads: u64,
    #[serde(skip)]
    pub virtual_ms: u64,
}

/// Runs one plan through both phases. A panic in the core counts as a failure.
pub fn run(plan: Plan, trace: Trace) -> Result<Report, String> {
    let caught = catch_unwind(AssertUnwindSafe(|| {
        let faulty_ms = plan.faulty_ms;
        let mut world = World::new(plan, trace);
        world.start_clients();
        world.start_faults();
        world.run_for_ms(faulty_ms)?;
        world.heal()?;
        Ok(world.report())
    }));
    caught.unwrap_or_else(|panic| Err(format!("panic: {}", panic_text(&*panic))))
}

/// Returns the message of a panic.
pub fn panic_text(panic: &(dyn std::any::Any + Send)) -> String {
    let text = panic.downcast_ref::<String>().cloned();
    text.or_else(|| panic.downcast_ref::<&str>().map(|text| text.to_string())).unwrap_or_else(|| "(no text)".into())
}

impl World {
    /// Returns the statistics of the run so far.
    pub fn report(&self) -> Report {
        let checkers::Checkers { outcomes, reads, leaders, .. } = &self.checkers;
        Report {
            trace_hash: self.trace.hash(),
            trace: self.trace.text().map(str::to_owned),
            turns: self.turns,
            crashes: self.crashes,
            pauses: self.pauses,
            cuts: self.cuts,
            failovers: leaders.failovers(),
            installs: self.installs,
            changes: self.changes,
            elections: leaders.elections() as u64,
            committed: outcomes.committed,
            not_run: outcomes.not_run,
            unknown: outcomes.unknown,
            reads: reads.served,
            lease_reads: reads.lease_served,
            virtual_ms: self.now / world::MS,
        }
    }
}
