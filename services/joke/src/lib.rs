//! Five hundred short jokes. Only clean ones are in the binary, so there is no switch for that.
//!
//! One more is a line of `services/joke/data/jokes.tsv`: id, language, category, title, body.
//!
//! Not yet: an operator's own collection, submissions and votes.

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
