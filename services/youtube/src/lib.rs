//! The `youtube` service searches YouTube, and turns the URL of a video into the HTML that embeds it.

mod api;
#[cfg(feature = "implementation")]
mod embed;
#[cfg(feature = "implementation")]
mod search;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
