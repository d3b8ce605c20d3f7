//! The `news` service returns the articles of a day from publishers' feeds or from TheNewsAPI. It stores nothing.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
