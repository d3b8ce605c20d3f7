//! Files of any size by project and path.
//!
//! Not yet: older versions; and what `space` has: large public files, signed links, copies and moves, an end (`ttl`).

mod api;
#[cfg(feature = "implementation")]
mod commands;
#[cfg(feature = "implementation")]
mod path;
#[cfg(feature = "implementation")]
mod public;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
