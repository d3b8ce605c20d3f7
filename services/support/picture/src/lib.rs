//! Decoding, editing and encoding of pictures for `image`, `qr` and `avatar`. Files are untrusted, so their size is
//! limited. All of this work belongs in `cx.compute`, after its memory is reserved with `Footprint`.
//!
//! There is one pixel type, and the `image` crate's decoders are called only through functions that are not generic.
//! Calling them any other way would compile all of them again in this crate.

#[cfg(feature = "implementation")]
mod color;
#[cfg(feature = "implementation")]
mod decode;
#[cfg(feature = "implementation")]
mod encode;
#[cfg(feature = "implementation")]
mod filter;
#[cfg(feature = "implementation")]
mod footprint;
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
pub use footprint::Footprint;
#[cfg(feature = "implementation")]
pub use image::metadata::Orientation;
#[cfg(feature = "implementation")]
pub use metadata::strip_metadata;
#[cfg(feature = "implementation")]
pub use pixels::*;
#[cfg(feature = "implementation")]
pub use profile::Profile;
#[cfg(feature = "implementation")]
pub use service_support_memory::WorkMemory;

use sdk::Reason;

/// The bytes are not a complete PNG, JPEG, GIF, BMP, TIFF or WebP file.
pub const UNRECOGNISED: Reason = Reason::bad_request("unrecognised_image");
/// The text is neither a data URL nor base64.
pub const BAD_DATA_URL: Reason = Reason::bad_request("bad_data_url");
/// Pictures can be written only as PNG, JPEG or WebP.
pub const BAD_FORMAT: Reason = Reason::bad_request("bad_format");
/// A colour must be six hexadecimal digits.
pub const BAD_COLOR: Reason = Reason::bad_request("bad_color");
/// The picture, the result or the work to produce it exceeds a limit.
pub const TOO_LARGE: Reason = Reason::too_large("image_too_large");

/// The largest file. A request that carries it must stay below the 16 MiB that the codec decodes.
pub const BYTES_MAX: usize = 15 << 20;
