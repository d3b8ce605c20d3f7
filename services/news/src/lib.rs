//! The `news` service returns the articles of a day from publishers' feeds or from TheNewsAPI. It stores nothing.

mod api;
#[cfg(feature = "implementation")]
mod feeds;
#[cfg(feature = "implementation")]
mod search;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;
#[cfg(feature = "implementation")]
mod thenewsapi;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
