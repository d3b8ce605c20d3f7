//! Checkers for the guarantees given to clients. Each records replies and fails if a later event contradicts one.
//!
//! Several worlds share these checkers. A guarantee of a single service is checked in that service's workload.

mod counter;
mod entity_history;
mod ledger;
mod reads;

pub use counter::Counter;
pub use entity_history::EntityHistory;
pub use ledger::Ledger;
pub use reads::ReadsNeverGoBack;

/// The description of a violated invariant or guarantee.
pub type Violation = String;
