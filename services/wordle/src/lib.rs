//! Guess the five-letter word of the day in six tries. The words are from SCOWL, not the game's own lists.
//!
//! Not yet: other lengths and languages.

mod api;
#[cfg(feature = "implementation")]
mod commands;
#[cfg(feature = "implementation")]
mod game;
#[cfg(feature = "implementation")]
mod puzzle;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
