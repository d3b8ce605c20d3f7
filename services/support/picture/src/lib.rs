//! Decoding, editing and encoding of pictures for `image`, `qr` and `avatar`. Files are untrusted, so their size is
//! limited. All of this work belongs in `cx.compute`, after its memory is reserved with `Footprint`.
//!
//! There is one pixel type, and the `image` crate's decoders are called only through functions that are not generic.
//! Calling them any other way would compile all of them again in this crate.

#[cfg(feature = "implementation")]
mod processing;

#[cfg(feature = "implementation")]
pub use processing::*;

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

/// The largest file. A request that carries it must stay below 16 MiB, which is the limit for decoding a request.
pub const BYTES_MAX: usize = 15 << 20;
