//! The `translate` service translates text with LibreTranslate, Apertium or Google Cloud Translation.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
