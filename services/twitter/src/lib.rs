//! The `twitter` service reads public posts, profiles and trends from a Mastodon server. It has its name and its field
//! names from Micro Services, and does not call X.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
