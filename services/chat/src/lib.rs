//! The `chat` service: chat groups with members, a message history and live delivery.
//!
//! The caller is an application that acts for its users, so a `user_id` is plain data and is not authenticated.
//!
//! There is no editing of messages, no reactions, read markers or typing indicators, no search and no delivery to a
//! webhook.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
