//! How services run: supervised actors over consensus groups, and the one way a call takes to reach them.

mod actor;
pub mod call;
pub mod clock;
pub mod host;
pub mod invariants;
#[cfg(test)]
mod kit;
pub mod leaving;
pub mod machine;
mod mailbox;
pub mod outcome;
pub mod parcel;
pub mod parked;
pub mod peers;
pub mod ring;
pub mod router;
mod rows;
pub mod shard;
mod supervisor;
pub mod surroundings;
pub mod sys;
pub mod trace;
pub mod tree;
mod words;
