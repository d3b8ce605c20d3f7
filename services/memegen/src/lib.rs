//! The `memegen` service draws captions on a template or on a picture that the caller supplies, and stores the result
//! at a URL.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
