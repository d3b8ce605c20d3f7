//! Looks up UK postcodes in a data set that an operator adds, or else at postcodes.io.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::{DATA, service};
