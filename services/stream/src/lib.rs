//! Channels of short messages that are gone after a day, with a preview of what they link to.
//!
//! Not yet: the most channels of an account (1,000; it comes with *Accounts*), a channel's own time to live, reading before or
//! behind a message without following.

mod api;
#[cfg(feature = "implementation")]
mod commands;
#[cfg(feature = "implementation")]
mod html;
#[cfg(feature = "implementation")]
mod preview;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
