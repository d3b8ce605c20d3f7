//! The smallest service, for trying things out, and the one that new authors copy.
//!
//! It keeps no state: both endpoints run on the node that took the call, without a hop.
//!
//! Not yet: going on with a broken stream where it stopped (its token, the number of greetings sent so far, comes with
//! *Streams*), and `debug`, which tells the node and the hops, once there are more nodes than one.

mod api;
#[cfg(feature = "implementation")]
mod commands;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
