//! The `memegen` service draws captions on a template or on a picture of the caller, and stores the result at a URL.

mod api;
#[cfg(feature = "implementation")]
mod caption;
#[cfg(feature = "implementation")]
mod commands;
#[cfg(feature = "implementation")]
mod fonts;
#[cfg(feature = "implementation")]
mod options;
#[cfg(feature = "implementation")]
mod service;
#[cfg(feature = "implementation")]
mod templates;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
