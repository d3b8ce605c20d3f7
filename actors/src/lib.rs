//! The runtime for services: it routes each call to the node that can answer it, and runs it there.
//!
//! The unit of execution is the *shard*, which is one service in one Raft group. Each layer uses the layers below it:
//!
//! | layer | modules |
//! |---|---|
//! | dispatch by kind of endpoint, and the accounts' turns | [`router`], [`fairness`] |
//! | the system service `_`, delivery of messages, and in-memory publications | [`system`], [`delivery`], `pubsub` |
//! | finding a group's leader or replica, retries, scatter-gather | `groups`, `registry`, `protocol`, [`peers`] |
//! | one supervised actor for each active shard | `actor` |
//! | a shard connected to its Raft group, without tasks or clocks | [`driver`] |
//! | the pure state machine of a shard | [`shard`], [`messaging`], [`holds`], [`invariants`] |
//! | what all layers share: calls, time, threads for slow work, deliberate faults | [`call`], [`clock`], [`mod@env`], `blocking`, [`mutants`] |
//!
//! Start reading at [`call::Dispatch`] and its implementation in [`router`].

mod actor;
mod blocking;
pub mod call;
pub mod call_id;
pub mod clock;
pub mod delivery;
pub mod driver;
pub mod env;
pub mod fairness;
mod format;
mod groups;
pub mod holds;
mod in_flight;
pub mod invariants;
#[doc(hidden)]
pub mod lookup;
pub mod messaging;
pub mod mutants;
pub mod node_services;
pub mod peers;
mod protocol;
mod pubsub;
mod registry;
pub mod requests;
pub mod ring;
pub mod router;
mod rows;
pub mod shard;
mod stored_name;
pub mod system;
#[cfg(test)]
mod test_service;
pub mod trace;
pub mod unbuilt;
