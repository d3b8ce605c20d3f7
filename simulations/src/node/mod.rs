//! The node world: one node in memory, on a virtual clock.
//!
//! Only the clock, randomness, disk and threads are simulated. The segment log, the memory engine, the consensus core
//! with its log writer and applier, the shards and the services are production code.
//!
//! Clients call with request ids and retry only calls whose outcome is unknown. The seed determines the faults.
//! Checkers inspect every reply, the rows during the run, and the whole state after the faults have stopped.

mod answers;
mod calls;
pub mod checkers;
mod client_state;
mod clients;
mod counts;
mod faults;
mod healing;
mod machine;
mod messages;
mod mutants;
mod parts;
mod plan;
mod process;
mod queries;
mod queues;
mod report;
#[cfg(test)]
mod tests;
mod time;
mod world;

pub use counts::Counts;
pub use mutants::Mutant;
pub use plan::Plan;
pub(crate) use queues::Queue;
pub use report::Report;
pub use world::World;

use crate::consensus::{Trace, panic_text};
use std::panic::{AssertUnwindSafe, catch_unwind};
use world::{Event, MS};

/// Runs one plan through faults and healing. A panic anywhere is a failure like any other.
pub fn run(plan: Plan, trace: Trace) -> Result<Report, String> {
    let caught = catch_unwind(AssertUnwindSafe(|| {
        let faulty_ms = plan.faulty_ms;
        let mut world = World::new(plan, trace);
        world.at(0, Event::Restart);
        world.at(100 * MS, Event::Look);
        world.start_clients();
        world.start_faults();
        world.run_until(faulty_ms * MS, |_| false)?;
        world.heal()?;
        Ok(world.report())
    }));
    caught.unwrap_or_else(|panic| Err(format!("panic: {}", panic_text(&*panic))))
}
