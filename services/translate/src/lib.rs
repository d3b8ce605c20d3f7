//! The `translate` service translates text with LibreTranslate, Apertium or Google Cloud Translation.

mod api;
#[cfg(feature = "implementation")]
mod providers;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;
#[cfg(feature = "implementation")]
mod text;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
