//! The `thumbnail` service loads a web page in the node's browser and stores a screenshot through `image`.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
