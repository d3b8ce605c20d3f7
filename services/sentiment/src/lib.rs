//! Whether a text is positive or negative: a pure function of the text. `cargo xtask data sentiment` measures how often it is right.
//!
//! Not yet: detecting the language, naming emotions.

mod api;
#[cfg(feature = "implementation")]
mod commands;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
