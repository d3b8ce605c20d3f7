//! The `location` service stores the positions of entities and finds the nearest ones.
//!
//! These are not supported: following a whole box, one fence for all entities, and keeping tracks for a time other than
//! 24 hours.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
