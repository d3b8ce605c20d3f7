//! What clients were promised: nothing that happens later may contradict it.
//!
//! These are the promises that several worlds make. One that only a single service makes lies with its workload.

mod counter;
mod ledger;
mod line;
mod reads;

pub use counter::Counter;
pub use ledger::Ledger;
pub use line::Line;
pub use reads::ReadsNeverGoBack;
