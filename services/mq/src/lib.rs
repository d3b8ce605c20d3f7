//! The `mq` service: publish and subscribe in memory. A message reaches the current subscribers at most once.
//!
//! There are no topic patterns (`orders.*`), shared queues or message headers, and no limit on an account's number of
//! topics.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
