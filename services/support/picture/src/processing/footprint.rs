//! Estimates, from a file's headers, how much memory it takes to process the picture, and reserves that memory.

use super::Orientation;
use super::decode::{checked_header, oriented};
use crate::TOO_LARGE;
use sdk::Result;
use sdk::memory::{Reservation, WorkMemory};

/// Bytes for each pixel of a [`crate::Picture`].
const PICTURE: u64 = 4;
/// Bytes for each pixel while a picture is encoded: the picture, a copy without alpha, and the file as it grows.
const ENCODING: u64 = 12;

/// The properties of a file that determine how much memory it needs.
pub struct Footprint {
    /// The name of the file's format.
    pub format: &'static str,
    /// The width and height of the upright picture.
    pub size: (u32, u32),
    file_bytes: u64,
    /// Bytes for each pixel that the decoder returns.
    decoded: u64,
    /// The additional bytes per pixel that the decoder needs while it runs.
    scratch: u64,
}

impl Footprint {
    /// Reads the file's headers, and applies the same header checks as [`crate::Decoded::new`].
    pub fn of(file: &[u8]) -> Result<Footprint> {
        let header = checked_header(file)?;
        let (decoded, scratch) = match header.format {
            "jpeg" => (3, header.buffer_bytes),
            // This byte is the number of bits in a sample.
            "png" if file.get(24) == Some(&16) => (8, 0),
            "gif" | "webp" => (4, 8),
            "tiff" => (header.buffer_bytes.max(PICTURE), header.buffer_bytes),
            _ => (4, 0),
        };
        let orientation = Orientation::from_exif_chunk(header.exif).unwrap_or(Orientation::NoTransforms);
        let size = oriented((header.width, header.height), orientation);
        Ok(Footprint { format: header.format, size, file_bytes: file.len() as u64, decoded, scratch })
    }

    /// Returns the memory that decoding needs. The decoder works on up to two copies of the file.
    pub fn to_decode(&self) -> u64 {
        2 * self.file_bytes + pixels(self.size) * (self.decoded + self.scratch)
    }

    /// Returns the memory that it takes to decode the file, divide its sides by `factor`, and edit and encode it as a
    /// picture of the size `result`. Each step frees the input of the step before it, so the largest step decides.
    pub fn to_edit(&self, factor: u32, result: (u32, u32)) -> u64 {
        let picture = PICTURE * pixels((self.size.0.div_ceil(factor), self.size.1.div_ceil(factor)));
        // Pixels with more than 8 bits per channel are converted to 8 bits before they are reduced.
        let converted = if self.decoded > PICTURE { PICTURE * pixels(self.size) } else { picture };
        let steps = [
            self.to_decode(),
            self.decoded * pixels(self.size) + converted,
            // Rotating, cropping and resizing each allocate a second picture.
            picture + picture.max(PICTURE * pixels(result)),
            ENCODING * pixels(result),
        ];
        steps.into_iter().max().unwrap_or_default()
    }

    /// Reserves `bytes` of the node's memory, waiting until they are free. It fails if `bytes` exceeds the whole
    /// budget. Call it in `cx.compute`, or in `WorkMemory::compute`, which does the waiting without a thread.
    pub fn reserve(&self, memory: &WorkMemory, bytes: u64) -> Result<Reservation> {
        memory.reserve(bytes).ok_or_else(|| {
            let ((width, height), needed, limit) = (self.size, bytes.div_ceil(1 << 20), memory.work_bytes() >> 20);
            TOO_LARGE.because(format!(
                "processing this image of {width} × {height} needs {needed} MiB, and this node has {limit} MiB for \
                 images: send or ask for a smaller one, or give the node more memory"
            ))
        })
    }
}

fn pixels((width, height): (u32, u32)) -> u64 {
    u64::from(width) * u64::from(height)
}
