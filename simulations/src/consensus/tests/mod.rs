//! Tests of the consensus world: random seeds, scripted scenarios and mutants.

mod absent;
mod determinism;
mod directed;
mod failover;
mod leases;
#[cfg(feature = "mutants")]
mod mutants;
mod scenario;
mod short_rounds;
