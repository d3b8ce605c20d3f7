//! The `space` service stores named objects of any type and size. An object is private or public, and can be shared
//! through a signed link. Prefix rules open objects to end users.
//!
//! These are not supported: parallel parts of one upload, variants of images, and the S3 protocol.

mod api;
#[cfg(feature = "implementation")]
mod commands;
#[cfg(feature = "implementation")]
mod end_users;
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
