//! Pictures: kept at public or signed addresses, resized, converted and described.
//!
//! Sources are png, jpeg, gif (its first frame), bmp, tiff and webp, of up to 10 MB and 50 megapixels.
//!
//! Not yet: avif, writing lossy webp, tiff with jpeg inside, colour profiles, and a cache of results, which is why variants at the
//! address are only for pictures that ask for them.

mod api;
#[cfg(feature = "implementation")]
mod commands;
#[cfg(feature = "implementation")]
mod detect;
#[cfg(feature = "implementation")]
mod edit;
#[cfg(feature = "implementation")]
mod handlers;
#[cfg(feature = "implementation")]
mod public;
#[cfg(feature = "implementation")]
mod service;
#[cfg(all(test, feature = "implementation"))]
mod tests;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
