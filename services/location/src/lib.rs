//! Where things are, and which are nearest.
//!
//! Not yet: following a whole box, one fence for all entities, tracks kept for another time than 24 hours.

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
