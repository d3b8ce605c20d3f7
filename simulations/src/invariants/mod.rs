//! What holds inside a cluster, whatever clients see: one predicate a file. Each is told of every step and answers with the
//! violation. What clients were promised is in [`crate::oracle`].
//!
//! What one node can check alone is production's own, and runs in every world with the code around it: [`cluster::invariants`]
//! and [`actors::invariants`]. Those here call the same functions on what all nodes saw.

mod equal_replicas;
mod ids_once;
mod leftovers;
mod one_history;
mod one_leader;
mod who_may_lead;

pub use equal_replicas::EqualReplicas;
pub use ids_once::Ids;
pub use leftovers::leftovers;
pub use one_history::{EntryId, History, Model};
pub use one_leader::OneLeaderATerm;
pub use who_may_lead::who_may_lead;

/// What went wrong, in words.
pub type Violation = String;
