//! Serves hadith from a data set that an operator adds, or else from the API of sunnah.com.

mod api;
#[cfg(feature = "implementation")]
mod import;
#[cfg(feature = "implementation")]
mod pages;
#[cfg(feature = "implementation")]
mod provider;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use import::DATA;
#[cfg(feature = "implementation")]
pub use service::service;
