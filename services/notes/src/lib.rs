//! Titled texts with tags, earlier versions, links to share, and a live feed of their changes.
//!
//! Not yet: rendering Markdown; an index for searches, which read the notes page by page.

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
