//! Groups of people who talk: members, history, live messages.
//!
//! Whoever calls is an application that speaks for its users: a `user_id` is data, not a login.
//!
//! Not yet: editing messages, reactions, read markers, who is typing, search, delivery to a webhook.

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
