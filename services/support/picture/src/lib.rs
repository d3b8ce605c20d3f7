//! Pixels for `image`, `qr` and `avatar`: strangers' files decoded under limits, changed, and encoded. All of it is for
//! `cx.compute`.
//!
//! There is one pixel type, and the `image` crate's decoders are reached only by its functions that are not generic: any other way
//! compiles all of them again in this crate.

#[cfg(feature = "implementation")]
mod color;
#[cfg(feature = "implementation")]
mod decode;
#[cfg(feature = "implementation")]
mod encode;
#[cfg(feature = "implementation")]
mod filter;
#[cfg(feature = "implementation")]
mod header;
#[cfg(feature = "implementation")]
mod metadata;
#[cfg(feature = "implementation")]
mod pixels;
#[cfg(feature = "implementation")]
mod profile;
#[cfg(all(test, feature = "implementation"))]
mod tests;
#[cfg(feature = "implementation")]
mod tiff;

#[cfg(feature = "implementation")]
pub use color::Color;
#[cfg(feature = "implementation")]
pub use decode::{Decoded, oriented};
#[cfg(feature = "implementation")]
pub use encode::{Format, QUALITY, data_url};
#[cfg(feature = "implementation")]
pub use image::metadata::Orientation;
#[cfg(feature = "implementation")]
pub use metadata::strip_metadata;
#[cfg(feature = "implementation")]
pub use pixels::*;
#[cfg(feature = "implementation")]
pub use profile::Profile;

use sdk::Reason;

/// The bytes are no whole png, jpeg, gif, bmp, tiff or webp.
pub const UNRECOGNISED: Reason = Reason::bad_request("unrecognised_image");
/// The text is neither a data URL nor base64.
pub const BAD_DATA_URL: Reason = Reason::bad_request("bad_data_url");
/// Pictures are written as png, jpeg or webp only.
pub const BAD_FORMAT: Reason = Reason::bad_request("bad_format");
/// A colour is six hexadecimal digits.
pub const BAD_COLOR: Reason = Reason::bad_request("bad_color");
/// The picture, its result, or the work between the two is over a limit.
pub const TOO_LARGE: Reason = Reason::too_large("image_too_large");

/// The largest file. A request that carries it must stay below the 16 MiB that the codec decodes.
pub const BYTES_MAX: usize = 15 << 20;
