//! The `image` service stores pictures at public or signed URLs, and resizes, converts and describes them. Rules that
//! match a prefix of the name give end users access to pictures.
//!
//! A source is a PNG, JPEG, GIF (its first frame), BMP, TIFF or WebP of up to 15 MB and 65 megapixels. RGB and
//! greyscale colour profiles are converted to sRGB.
//!
//! These are not supported: AVIF, HEIC, writing lossy WebP, JPEG inside TIFF, CMYK colour profiles, and the colour
//! profile of a BMP or GIF.
//!
//! A picture must opt in to variants (resized copies that are requested through its URL), because anybody can ask for a
//! new size. Each node caches the variants that it has made. The results of `Resize` and `Convert` are not cached.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;

/// What the tests need of the implementation. It can change in any release.
#[cfg(feature = "implementation")]
#[doc(hidden)]
pub mod internals {
    pub use crate::service::*;
}
