//! Comments on anything: threads, votes, moderation, and a live feed of their changes.
//!
//! Whoever calls is an application that speaks for its users: `author` and `user` are data, not logins.
//!
//! Not yet: asking `spam` by itself; make a comment `pending`, classify it, and `Moderate`.

mod api;
#[cfg(feature = "implementation")]
mod commands;
#[cfg(feature = "implementation")]
mod pages;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
