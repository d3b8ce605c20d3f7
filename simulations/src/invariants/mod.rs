//! Invariants of a cluster's internal state, with one in each file. Each is given every step and returns any violation.
//! The guarantees to clients are checked in [`crate::oracle`].
//!
//! Invariants that one node can check alone are part of the production code ([`cluster::invariants`] and
//! [`actors::invariants`]), so they run in every world. The checkers here call the same functions on the observations
//! of all nodes.

mod equal_replicas;
mod ids_once;
mod leftovers;
mod one_history;
mod one_leader;
mod who_may_lead;

pub use crate::oracle::Violation;
pub use equal_replicas::EqualReplicas;
pub use ids_once::Ids;
pub use leftovers::leftovers;
pub use one_history::{EntryId, History, Model};
pub use one_leader::OneLeaderATerm;
pub use who_may_lead::who_may_lead;
