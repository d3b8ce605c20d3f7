//! Calls from one node to another. Many calls share one connection, and they are answered in any order.

mod client;
mod serve;

pub use client::{answer_in, keep};
pub use serve::serve;
