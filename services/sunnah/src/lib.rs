//! Serves hadith from a data set that an operator adds, or else from the API of sunnah.com.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::{DATA, service};
