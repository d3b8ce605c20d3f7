//! The `answer` service computes sums and unit conversions, and looks up other questions in Wikipedia and DuckDuckGo.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
