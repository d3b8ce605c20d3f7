//! Computes Islamic prayer times from the position of the sun.

mod api;
#[cfg(feature = "implementation")]
mod handlers;
#[cfg(feature = "implementation")]
mod methods;
#[cfg(feature = "implementation")]
mod service;
#[cfg(feature = "implementation")]
mod sun;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
