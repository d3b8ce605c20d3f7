//! Strong random passwords and passphrases, and an estimate of how strong a given one is.
//!
//! Every password that fits the request is equally likely: characters are drawn by rejection, never by remainder, and the
//! whole is drawn anew until each class asked for is in it. What is drawn is neither kept nor logged.

mod api;
#[cfg(feature = "implementation")]
mod commands;
#[cfg(feature = "implementation")]
mod draw;
#[cfg(feature = "implementation")]
mod guesses;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
