//! The `sentiment` service scores a text as positive or negative. The score is a pure function of the text, and `cargo
//! xtask data sentiment` measures its accuracy.
//!
//! These are not supported: detecting the language, and naming emotions.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
