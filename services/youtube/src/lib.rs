//! The `youtube` service searches YouTube, and turns the URL of a video into the HTML that embeds it.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
