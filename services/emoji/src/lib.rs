//! Emoji by alias, flags by country, and text with either. The table is the crate `emojis`; keywords are emojilib's.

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
