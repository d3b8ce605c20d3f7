//! Named lists of texts: to-do lists, waiting lists, small queues; with a live feed of their changes.
//!
//! Every change writes the whole list, and the feed keeps a copy for ten minutes: a long, busy queue belongs in `event`.

mod api;
#[cfg(feature = "implementation")]
mod commands;
#[cfg(feature = "implementation")]
mod items;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
