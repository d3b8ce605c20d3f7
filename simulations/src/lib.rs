//! Deterministic simulations of Commons. To test your own service on a failing cluster, use [`Simulation`].
//!
//! A *world* runs production code against a simulated clock, network and disk. One seed determines everything that
//! happens in it, so the seed replays a failure. There are three, of increasing scope: [`consensus`], [`node`] and
//! [`cluster`].
//!
//! - A *plan* is the configuration that a seed expands to.
//! - A [`workload`] is a task that calls services while faults are injected, and checks the replies.
//! - [`invariants`] check the cluster's internal state, and the [`oracle`] checks what clients were guaranteed.
//! - A *mutant* is the code with one rule removed. Tests confirm that the checkers detect each one.
//! - A *life*, in field names and traces, is one incarnation of a node: a run of its process from start to crash.

mod bank_class;
mod checkout;
pub mod cluster;
pub mod consensus;
mod guests;
#[cfg(test)]
mod hunt;
pub mod invariants;
#[cfg(test)]
mod membership;
pub mod node;
pub mod oracle;
pub mod outside;
#[cfg(test)]
mod partitions;
mod probe;
pub mod run;
pub mod scale;
mod simulation;
mod till_class;
mod traffic;
mod trip;
pub mod workload;
pub mod workloads;
pub mod worlds;

pub use run::{Client, Items, Run};
pub use simulation::Simulation;

/// Returns, for this seed, how many messages in a row a shard may deliver to its own entities without using the outbox:
/// the usual number, one, or none. The lower limits put messages in flight even in a world with a single group.
fn local_messages_max(seed: u64) -> usize {
    [actors::env::LOCAL_MESSAGES_MAX, 1, 0][(seed % 3) as usize]
}

/// Returns the format that the consensus core of a node takes as active at `now`, which decides whether it begins short
/// read rounds (Raft §5). Of five seeds, three have the newest format throughout, one activates it at a different time
/// on each node, and one stays at format 6.
fn consensus_format(seed: u64, node: usize, now: std::time::Duration) -> wire::Format {
    let is_upgraded = match seed % 5 {
        3 => now.as_secs() >= 3 + seed / 5 % 6 + 2 * (node as u64 % 3),
        4 => false,
        _ => true,
    };
    if is_upgraded { wire::Formats::KNOWN.newest } else { wire::Format::V6 }
}
