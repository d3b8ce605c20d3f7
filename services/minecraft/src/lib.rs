//! The `minecraft` service asks a Java Edition server (1.7 or later) for its status, as the game's server list does.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
