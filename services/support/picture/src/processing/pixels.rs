//! The decoded picture, with the size limits that decoding enforces.

use super::{Decoded, Orientation};
use crate::{BAD_DATA_URL, BYTES_MAX, TOO_LARGE};
use base64::engine::general_purpose::{GeneralPurpose, PAD};
use base64::engine::{DecodePaddingMode, Engine};
use image::{DynamicImage, RgbaImage};
use sdk::Result;

/// The most pixels in a picture. This is enough for the photos of 64-megapixel phones, which are at most 9,280 × 6,944.
const PIXELS_MAX: u64 = 65_000_000;
/// The longest side of a JPEG. It also bounds the memory that is used per row or column.
const SIDE_MAX: u32 = 65_535;

/// A picture of at least one pixel. `rgba` holds red, green, blue and alpha, row by row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Picture {
    pub width: u32,
    pub height: u32,
    pub rgba: Vec<u8>,
}

impl Picture {
    /// Returns the first frame of a file, upright and in sRGB, and the name of its format.
    pub fn decode(file: &[u8]) -> Result<(Picture, &'static str)> {
        let decoded = Decoded::new(file)?;
        let format = decoded.format;
        let (picture, profile) = decoded.into_picture(1);
        Ok((profile.to_srgb(picture), format))
    }

    pub(crate) fn of(image: DynamicImage) -> Picture {
        Picture { width: image.width(), height: image.height(), rgba: image.into_rgba8().into_raw() }
    }

    pub fn from_fn(width: u32, height: u32, pixel: &dyn Fn(u32, u32) -> [u8; 4]) -> Picture {
        let mut rgba = Vec::with_capacity(4 * width as usize * height as usize);
        for y in 0..height {
            (0..width).for_each(|x| rgba.extend_from_slice(&pixel(x, y)));
        }
        Picture { width, height, rgba }
    }

    pub fn pixels(&self) -> &[[u8; 4]] {
        self.rgba.as_chunks().0
    }

    pub fn at(&self, x: u32, y: u32) -> [u8; 4] {
        self.pixels()[(y * self.width + x) as usize]
    }

    pub fn turn(self, orientation: Orientation) -> Picture {
        let pixels = RgbaImage::from_raw(self.width, self.height, self.rgba).expect("rgba has four bytes per pixel");
        let mut image = DynamicImage::ImageRgba8(pixels);
        image.apply_orientation(orientation);
        Picture::of(image)
    }

    /// Crops the picture to at most this size. `anchor` selects the part to keep on each axis: 0 for the left or top, 1
    /// for the centre, and 2 for the right or bottom.
    pub fn crop(self, width: u32, height: u32, anchor: (u32, u32)) -> Picture {
        let (width, height) = (width.clamp(1, self.width), height.clamp(1, self.height));
        if (width, height) == (self.width, self.height) {
            return self;
        }
        let (left, top) = ((self.width - width) * anchor.0 / 2, (self.height - height) * anchor.1 / 2);
        Picture::from_fn(width, height, &|x, y| self.at(left + x, top + y))
    }

    /// Resizes the picture to the largest size that fits within these sides and keeps its aspect ratio.
    pub fn contain(self, width: u32, height: u32) -> Result<Picture> {
        let (width, height) = largest((self.width, self.height), (width, height));
        self.resize(width, height)
    }
}

/// Returns the largest size with the aspect ratio of `shape` that fits within `room`.
pub fn largest(shape: (u32, u32), room: (u32, u32)) -> (u32, u32) {
    let scaled = |side: u32, to: u32, from: u32| (f64::from(side) * f64::from(to) / f64::from(from)).round() as u32;
    if u64::from(shape.0) * u64::from(room.1) >= u64::from(shape.1) * u64::from(room.0) {
        (room.0, scaled(shape.1, room.0, shape.0).max(1))
    } else {
        (scaled(shape.0, room.1, shape.1).max(1), room.1)
    }
}

pub fn check_bytes(file: &[u8]) -> Result<()> {
    if file.len() > BYTES_MAX { Err(TOO_LARGE.because("image over 15 MB")) } else { Ok(()) }
}

pub(crate) fn check_size(width: u32, height: u32) -> Result<()> {
    if u64::from(width) * u64::from(height) > PIXELS_MAX || width.max(height) > SIDE_MAX {
        return Err(TOO_LARGE.because(format!(
            "image has more than 65 megapixels, or a side of more than {SIDE_MAX} pixels: {width} × {height}"
        )));
    }
    Ok(())
}

/// Decodes a data URL or bare base64. The media type of a data URL is ignored.
pub fn from_base64(text: &str) -> Result<Vec<u8>> {
    const LENIENT: GeneralPurpose =
        GeneralPurpose::new(&base64::alphabet::STANDARD, PAD.with_decode_padding_mode(DecodePaddingMode::Indifferent));
    let bad = || BAD_DATA_URL.because("Incorrect format for base64 image, expected <encoding prefix>,<image data>");
    let digits = match text.strip_prefix("data:") {
        Some(url) => url.split_once(";base64,").ok_or_else(bad)?.1,
        None => text,
    };
    LENIENT.decode(digits.split_ascii_whitespace().collect::<String>()).map_err(|_| bad())
}
