//! The `emoji` service finds emoji by alias and flags by country, and replaces them in text. The table comes from the
//! `emojis` crate, and the keywords from emojilib.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
