//! The `answer` service computes sums and unit conversions, and looks up other questions in Wikipedia and DuckDuckGo.

mod api;
#[cfg(feature = "implementation")]
mod calculate;
#[cfg(feature = "implementation")]
mod duckduckgo;
#[cfg(feature = "implementation")]
mod question;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;
#[cfg(feature = "implementation")]
mod units;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
