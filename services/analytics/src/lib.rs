//! Counts of named events: in all, over time, by property, and of different ids.
//!
//! One name is one entity, so one leader counts it: who tracks very fast adds up first, and sends a `value`.

mod api;
#[cfg(feature = "implementation")]
mod buckets;
#[cfg(feature = "implementation")]
mod commands;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;
#[cfg(feature = "implementation")]
mod top;
#[cfg(feature = "implementation")]
mod uniques;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
