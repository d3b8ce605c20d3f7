//! Unique ids of thirteen kinds, what they tell, and numbers without gaps.
//!
//! Two ids of one node never meet: time and count come from its clock, which does not go back. Two nodes never meet where
//! the type has a worker: the number is leased from the meta group, to one running node at a time. The others (uuid, ulid,
//! ksuid, nanoid, cuid2, uuidv7) have 62 to 128 bits of chance; bigflake has 48 bits of the node's own id.
//!
//! **shortid has room for a worker of 0 to 31.** Nodes whose leased numbers are equal modulo 32, so more than 32 nodes, can
//! make the same shortid: in the same millisecond, once in 512 times.
//!
//! A snowflake lasts until 2081, a shortid until 2050, a ksuid until 2150, xid and objectid until 2106.

mod api;
#[cfg(feature = "implementation")]
mod commands;
#[cfg(feature = "implementation")]
mod formats;
#[cfg(feature = "implementation")]
mod kind;
#[cfg(feature = "implementation")]
mod mint;
#[cfg(feature = "implementation")]
mod parse;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
