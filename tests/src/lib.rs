//! The harness for black-box tests: it runs the built `commons` binary, calls it, and injects faults.
//!
//! The harness knows nothing about a node's internals. It starts processes, uses sockets and reads files. A test builds
//! a [`Setup`], starts a [`Node`], and calls it through [`http`], [`cli`] or the Rust client. Each node has its own
//! ports and data directory, so tests run in parallel. Everything that a test starts is cleaned up, even if the test is
//! killed.
//!
//! Tests do not sleep. [`wait::until`] polls for conditions that have no event, such as a process becoming ready, and
//! says what it was waiting for when its deadline passes.

pub mod accounts;
pub mod applications;
pub mod archive;
pub mod backups;
pub mod bank;
pub mod binary;
pub mod checkout;
pub mod cli;
pub mod cluster;
pub mod conformance;
pub mod examples;
pub mod faults;
mod functions;
pub mod history;
pub mod http;
pub mod load;
pub mod npm;
pub mod partial_partitions;
pub mod partial_restores;
pub mod place;
pub mod port;
pub mod providers;
pub mod python;
pub mod slow_server;
pub mod small_node;
pub mod visitor;
pub mod wait;

mod node;
mod setup;

pub use node::{Exit, Node, is_alive, signal};
pub use setup::{Setup, Verb};

/// The name of the token file in a node's data directory.
pub const TOKEN: &str = "token";

/// The seed of a randomised test: `COMMONS_TEST_SEED`, which `cargo xtask test` fixes, or else a new one.
pub fn seed() -> u64 {
    let fixed = std::env::var("COMMONS_TEST_SEED").ok().and_then(|seed| seed.parse().ok());
    fixed.unwrap_or_else(|| rand::random::<u64>() % 1_000_000)
}
