//! Decodes, edits and encodes pictures. This is the part of the crate that needs the image codecs.

mod color;
mod decode;
mod encode;
mod filter;
mod footprint;
mod header;
mod metadata;
mod pixels;
mod profile;
#[cfg(test)]
mod tests;
mod tiff;

pub use color::Color;
pub use decode::{Decoded, oriented};
pub use encode::{Format, QUALITY, data_url};
pub use footprint::Footprint;
pub use image::metadata::Orientation;
pub use metadata::strip_metadata;
pub use pixels::*;
pub use profile::Profile;
#[doc(hidden)]
pub use sdk::memory::Kind;
pub use sdk::memory::WorkMemory;
