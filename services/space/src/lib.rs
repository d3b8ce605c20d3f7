//! The `space` service stores named objects of any type and size. An object is private or public, and can be shared
//! through a signed link. Prefix rules open objects to end users.
//!
//! These are not supported: parallel parts of one upload, variants of images, and the S3 protocol.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
