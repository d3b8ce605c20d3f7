//! The `notes` service: notes with a title, tags, earlier versions, a link for sharing and a live change feed.
//!
//! It does not render Markdown. Searches have no index and scan the notes page by page.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
