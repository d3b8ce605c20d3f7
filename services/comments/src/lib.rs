//! The `comments` service: comments on any topic, with threads, votes, moderation and a live change feed.
//!
//! The caller is an application that acts for its users, so `author` and `user` are plain data and are not
//! authenticated.
//!
//! The service does not call `spam` itself. To filter spam, create a comment as `pending`, classify it, and call
//! `Moderate`.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
