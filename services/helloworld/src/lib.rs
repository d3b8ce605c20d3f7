//! The `helloworld` service is the smallest one. It is for trying things out, and for new authors to copy.
//!
//! It keeps no state, so both endpoints run on the node that received the call.
//!
//! These are not supported: resuming a broken stream, and a `debug` option that reports the node and the hops.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
