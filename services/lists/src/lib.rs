//! The `lists` service: named lists of texts, such as to-do lists, waiting lists and small queues, with a live change
//! feed.
//!
//! Every change rewrites the whole list, and the feed keeps a copy for ten minutes. Use `event` for a long or busy
//! queue.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
