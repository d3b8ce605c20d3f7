//! What the command line and `commons test` call.

pub mod account;
mod pull;
mod pull_package;
mod pull_triggers;
pub mod push;
pub mod rollback;
mod seed;
pub mod simulated;
