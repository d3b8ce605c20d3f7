//! The `gifs` service searches Wikimedia Commons or Giphy for animated pictures. It returns their URLs, and never stores
//! or forwards the pictures.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
