//! Checkers for the guarantees given to clients. Each records replies and fails if a later event contradicts one.
//!
//! Several worlds share these checkers. A guarantee of a single service is checked in that service's workload.

mod counter;
mod ledger;
mod line;
mod reads;

pub use counter::Counter;
pub use ledger::Ledger;
pub use line::Line;
pub use reads::ReadsNeverGoBack;
