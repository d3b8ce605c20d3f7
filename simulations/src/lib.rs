//! Deterministic simulations: whole worlds that one seed decides. For the tests of a service there is [`Simulation`].

pub mod cluster;
pub mod consensus;
#[cfg(test)]
mod hunt;
pub mod invariants;
pub mod node;
pub mod oracle;
pub mod outside;
pub mod run;
pub mod scale;
mod simulation;
pub mod workload;
pub mod workloads;
pub mod worlds;

pub use run::{Client, Items, Run};
pub use simulation::Simulation;
