//! The `wordle` service is a game of guessing the five-letter word of the day in six tries. Its words come from SCOWL,
//! not from the original game's lists.
//!
//! Other word lengths and languages are not supported.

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
