//! Objects of any kind and size by name: private, public, or behind a signed link.
//!
//! Not yet: parts of one upload side by side, variants of images, a door for S3's clients.

mod api;
#[cfg(feature = "implementation")]
mod commands;
#[cfg(feature = "implementation")]
mod handlers;
#[cfg(feature = "implementation")]
mod links;
#[cfg(feature = "implementation")]
mod queries;
#[cfg(feature = "implementation")]
mod rows;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
