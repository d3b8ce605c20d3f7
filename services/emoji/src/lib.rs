//! The `emoji` service finds emoji by alias and flags by country, and replaces them in text. The table comes from the
//! `emojis` crate, and the keywords from emojilib.

mod api;
#[cfg(feature = "implementation")]
mod commands;
#[cfg(feature = "implementation")]
mod names;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;
#[cfg(feature = "implementation")]
mod text;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
