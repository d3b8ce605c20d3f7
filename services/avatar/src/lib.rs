//! A picture for a user name, by a call or at `/avatar/NAME.png?size=64&style=rings`, which needs no key.
//!
//! The parts are our own, drawn from three shapes in whole numbers: a name has the same pixels on every platform and in every
//! release, and a test holds that. Bytes of files are the same as long as their encoders are.

mod api;
#[cfg(feature = "implementation")]
mod commands;
#[cfg(feature = "implementation")]
mod drawing;
#[cfg(feature = "implementation")]
mod face;
#[cfg(feature = "implementation")]
mod patterns;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
