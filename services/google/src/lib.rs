//! The `google` service searches the web through SearXNG or Brave Search. It has its name from Micro Services, and does
//! not call Google.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
