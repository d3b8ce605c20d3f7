//! The `location` service stores the positions of entities and finds the nearest ones.
//!
//! These are not supported: following a whole box, one fence for all entities, and keeping tracks for a time other than
//! 24 hours.

mod api;
#[cfg(feature = "implementation")]
mod commands;
#[cfg(feature = "implementation")]
mod fences;
#[cfg(feature = "implementation")]
mod globe;
#[cfg(feature = "implementation")]
mod search;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
