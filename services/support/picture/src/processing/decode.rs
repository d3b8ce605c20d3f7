//! Decoding of untrusted files, under the size limits.
//!
//! A [`Decoded`] holds the pixels as the decoder wrote them, which is three bytes each for a photo. Converting them to
//! a [`Picture`] takes four more, so a caller that needs only the size, or a much smaller picture, avoids that step.

use super::header;
use super::{Orientation, Picture, Profile, check_bytes, check_size};
use crate::{TOO_LARGE, UNRECOGNISED};
use image::{DynamicImage, ImageError};
use sdk::{Error, Result};

/// The first frame of a file, before its orientation and its colour profile are applied.
pub struct Decoded {
    /// The name of the file's format: png, jpeg, gif, bmp, tiff or webp.
    pub format: &'static str,
    image: DynamicImage,
    orientation: Orientation,
    icc: Vec<u8>,
}

impl Decoded {
    /// Decodes a file. Its size is checked before any memory is allocated for the pixels.
    pub fn new(file: &[u8]) -> Result<Decoded> {
        let header = checked_header(file)?;
        let mut image = match image::load_from_memory(header.stripped.as_deref().unwrap_or(file)) {
            Ok(image) => image,
            Err(ImageError::Limits(_)) => return Err(TOO_LARGE.because("image needs over 512 MB to decode")),
            Err(_) => return Err(unrecognised(file)),
        };
        // The decoder must not have found a larger size than the one that was checked.
        if !(1..=header.width).contains(&image.width()) || !(1..=header.height).contains(&image.height()) {
            return Err(unrecognised(file));
        }
        if let Some(palette) = &header.palette {
            image = palette.apply(&image).ok_or_else(|| unrecognised(file))?;
        }
        let orientation = Orientation::from_exif_chunk(header.exif).unwrap_or(Orientation::NoTransforms);
        Ok(Decoded { format: header.format, image, orientation, icc: header.icc })
    }

    /// Returns the width and height of the upright picture.
    pub fn size(&self) -> (u32, u32) {
        oriented((self.image.width(), self.image.height()), self.orientation)
    }

    /// Returns the upright picture with each side divided by `factor`, and the profile that its colours are in.
    pub fn into_picture(self, factor: u32) -> (Picture, Profile) {
        let picture = if factor > 1 { reduce(self.image, factor) } else { Picture::of(self.image) };
        (picture.turn(self.orientation), Profile::new(self.icc))
    }
}

/// Reads the headers of a file that is within the limits.
pub(crate) fn checked_header(file: &[u8]) -> Result<header::Header<'_>> {
    check_bytes(file)?;
    let header = header::read(file).filter(|it| it.width > 0 && it.height > 0).ok_or_else(|| unrecognised(file))?;
    check_size(header.width, header.height)?;
    Ok(header)
}

/// Returns the size that a picture has after `orientation` is applied.
pub fn oriented((width, height): (u32, u32), orientation: Orientation) -> (u32, u32) {
    use Orientation::*;
    match orientation {
        Rotate90 | Rotate270 | Rotate90FlipH | Rotate270FlipH => (height, width),
        NoTransforms | Rotate180 | FlipHorizontal | FlipVertical => (width, height),
    }
}

/// Replaces each block of `factor` × `factor` pixels by its mean, weighted by alpha.
fn reduce(image: DynamicImage, factor: u32) -> Picture {
    let is_8_bit = image.color().bytes_per_pixel() == image.color().channel_count();
    let image = if is_8_bit { image } else { DynamicImage::ImageRgba8(image.into_rgba8()) };
    let (width, height) = (image.width().div_ceil(factor), image.height().div_ceil(factor));
    let (channels, factor) = (usize::from(image.color().channel_count()), factor as usize);
    let row_bytes = image.width() as usize * channels;
    let mut rgba = Vec::with_capacity(4 * width as usize * height as usize);
    for rows in image.as_bytes().chunks(row_bytes * factor) {
        // Red, green and blue multiplied by alpha, then alpha, then the number of pixels.
        let mut sums = vec![[0_u64; 5]; width as usize];
        for row in rows.chunks(row_bytes) {
            for (sum, block) in sums.iter_mut().zip(row.chunks(channels * factor)) {
                for pixel in block.chunks_exact(channels) {
                    let [red, green, blue, alpha] = match *pixel {
                        [red, green, blue] => [red, green, blue, 255],
                        [red, green, blue, alpha] => [red, green, blue, alpha],
                        [gray, alpha] => [gray, gray, gray, alpha],
                        _ => [pixel[0], pixel[0], pixel[0], 255],
                    }
                    .map(u64::from);
                    let [r, g, b, a, count] = *sum;
                    *sum = [r + red * alpha, g + green * alpha, b + blue * alpha, a + alpha, count + 1];
                }
            }
        }
        let mean = |sum: u64, weight: u64| (sum + weight / 2).checked_div(weight).unwrap_or(0) as u8;
        for [red, green, blue, alpha, count] in sums {
            rgba.extend([mean(red, alpha), mean(green, alpha), mean(blue, alpha), mean(alpha, count)]);
        }
    }
    Picture { width, height, rgba }
}

/// Returns the error for a file that cannot be decoded. It names the format if that is a known, unsupported one.
pub(crate) fn unrecognised(file: &[u8]) -> Error {
    const DETAIL: &str = "Unrecognised image format";
    const ACCEPTED: &str = "PNG, JPEG, GIF, BMP, TIFF or WebP";
    match unsupported_format(file) {
        Some(name) => UNRECOGNISED.because(format!("{DETAIL}: {name} is not supported; convert it to {ACCEPTED}")),
        None => UNRECOGNISED.because(DETAIL),
    }
}

fn unsupported_format(file: &[u8]) -> Option<&'static str> {
    let start = &file[..file.len().min(512)];
    Some(match start {
        // An ISO base media file starts with a box that lists four-letter brands.
        [0, 0, 0, length, b'f', b't', b'y', b'p', ..] => {
            let brands = start.get(8..usize::from(*length))?.as_chunks::<4>().0;
            let has = |wanted: &[&[u8; 4]]| brands.iter().any(|brand| wanted.contains(&brand));
            match (has(&[b"avif", b"avis"]), has(&[b"heic", b"heix", b"hevc", b"mif1", b"msf1"])) {
                (true, _) => "AVIF",
                (_, true) => "HEIC",
                _ => return None,
            }
        }
        [0xff, 0x0a, ..] | [0, 0, 0, 12, b'J', b'X', b'L', b' ', ..] => "JPEG XL",
        [0, 0, 0, 12, b'j', b'P', b' ', b' ', ..] => "JPEG 2000",
        [b'I', b'I', 43, 0, ..] | [b'M', b'M', 0, 43, ..] => "BigTIFF",
        [b'%', b'P', b'D', b'F', ..] => "PDF",
        [b'8', b'B', b'P', b'S', ..] => "PSD",
        [0, 0, 1, 0, ..] => "ICO",
        _ if start.windows(4).any(|tag| tag == b"<svg") => "SVG",
        _ => return None,
    })
}
