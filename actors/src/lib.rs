//! How services run: supervised actors over consensus groups, and the one way a call takes to reach them.

mod actor;
mod aliases; // TEMPORARY-ALIAS
pub mod call;
pub mod clock;
pub mod driver;
pub mod env;
mod groups;
mod in_flight;
pub mod invariants;
pub mod messaging;
pub mod node_services;
pub mod peers;
mod protocol;
mod registry;
pub mod ring;
pub mod router;
mod rows;
pub mod shard;
pub mod system;
#[cfg(test)]
mod test_service;
pub mod trace;

pub use aliases::*; // TEMPORARY-ALIAS
