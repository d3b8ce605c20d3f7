//! The cluster world: several nodes that form a cluster in memory, on one virtual clock.
//!
//! It runs this production code: the segment log (on disks with faults), the memory engine, the consensus core with its
//! log writer and applier, snapshots through [`cluster::runtime::Receiver`], the meta group as changed by
//! [`cluster::meta::update`], and the pure decision logic of placement and membership changes. It simulates the clock,
//! the network, the disks, and the glue that `cluster::member` implements with tokio.
//!
//! Clients propose fenced entries to the leader and read through it. Checkers inspect every entry that any replica
//! applies.

mod backups;
mod calls;
mod checkers;
mod client_state;
mod clients;
mod clocks;
mod copies;
mod deaths;
mod disks;
mod events;
mod eviction;
mod exclusions;
mod faults;
mod healing;
mod leases;
mod lifecycle;
mod machine;
mod member;
mod meta_requests;
mod mutants;
mod network;
mod operator;
mod parts;
mod plan;
mod process;
mod regrouping;
mod replicas;
mod router;
mod runner;
mod snapshots;
mod streams;
mod tasks;
#[cfg(test)]
mod tests;
mod wall;
mod world;

pub use crate::traffic::{ClientCall, ClientEvent};
pub use mutants::{Mutant, RecoveryMutant};
pub use plan::Plan;
pub use world::{Counts, Services, World};

use crate::consensus::{Trace, panic_text};
use crate::workload::Workload;
use std::panic::{AssertUnwindSafe, catch_unwind};
use world::MS;

/// The statistics of a run that passed.
#[derive(Clone, Debug)]
pub struct Report {
    pub trace_hash: u64,
    pub trace: Option<String>,
    pub counts: Counts,
    pub virtual_ms: u64,
}

/// Runs one plan through faults and healing. A panic anywhere is a failure like any other.
pub fn run(plan: Plan, trace: Trace) -> Result<Report, String> {
    run_world(plan, trace, |_| ())
}

/// Like [`run`], but the nodes run `services` and the `workloads` call them.
pub fn run_with(plan: Plan, trace: Trace, services: &Services, workloads: &[Workload]) -> Result<Report, String> {
    // Services have much larger rows. With the usual tiny chunks, every snapshot would take longer than the log is
    // retained.
    let plan = Plan { chunk_bytes: 64 * plan.chunk_bytes, ..plan };
    run_world(plan, trace, |world| world.populate(services.clone(), workloads))
}

fn run_world(plan: Plan, trace: Trace, prepare: impl FnOnce(&mut World)) -> Result<Report, String> {
    let caught = catch_unwind(AssertUnwindSafe(|| {
        let faulty_ms = plan.faulty_ms;
        let mut world = World::new(plan, trace);
        prepare(&mut world);
        world.start();
        world.run_until(faulty_ms * MS, |_| false)?;
        world.heal()?;
        Ok(world.report())
    }));
    caught.unwrap_or_else(|panic| Err(format!("panic: {}", panic_text(&*panic))))
}

impl World {
    /// Returns the statistics of the run so far.
    pub fn report(&self) -> Report {
        Report {
            trace_hash: self.trace.hash(),
            trace: self.trace.text().map(str::to_owned),
            counts: Counts { failovers: self.checkers.leaders.failovers(), ..self.counts.clone() },
            virtual_ms: self.now / MS,
        }
    }
}
