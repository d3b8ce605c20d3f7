//! Encoding of a picture as a PNG, JPEG or WebP file. The files have no metadata.

use super::{Color, Picture};
use crate::{BAD_FORMAT, TOO_LARGE};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use image::ExtendedColorType;
use image::codecs::{jpeg::JpegEncoder, webp::WebPEncoder};
use sdk::{Error, Result};

/// The default quality of a JPEG.
pub const QUALITY: u8 = 75;

/// A format that pictures can be written in.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    Png,
    Jpeg,
    /// WebP is written without loss.
    Webp,
}

impl Format {
    pub fn parse(field: &str, extension: &str) -> Result<Format> {
        match extension.to_ascii_lowercase().as_str() {
            "png" => Ok(Format::Png),
            "jpg" | "jpeg" => Ok(Format::Jpeg),
            "webp" => Ok(Format::Webp),
            _ => Err(BAD_FORMAT.because(format!("{field}: cannot write {extension:?}, only png, jpg and webp"))),
        }
    }

    /// Returns the format's extension, which is also the subtype of its media type.
    pub fn name(self) -> &'static str {
        match self {
            Format::Png => "png",
            Format::Jpeg => "jpeg",
            Format::Webp => "webp",
        }
    }
}

impl Picture {
    /// Encodes the picture. In a JPEG, transparent pixels become white.
    pub fn encode(&self, format: Format, quality: u8) -> Result<Vec<u8>> {
        let (mut file, width, height) = (vec![], self.width, self.height);
        match format {
            Format::Png => self.png(&mut file).map_err(unwritable)?,
            Format::Jpeg => JpegEncoder::new_with_quality(&mut file, quality)
                .encode(&self.on_white(), width, height, ExtendedColorType::Rgb8)
                .map_err(unwritable)?,
            Format::Webp => WebPEncoder::new_lossless(&mut file)
                .encode(&self.rgba, width, height, ExtendedColorType::Rgba8)
                .map_err(unwritable)?,
        }
        Ok(file)
    }

    fn png(&self, file: &mut Vec<u8>) -> Result<(), png::EncodingError> {
        let opaque = self.pixels().iter().all(|pixel| pixel[3] == 255).then(|| self.on_white());
        let mut encoder = png::Encoder::new(file, self.width, self.height);
        encoder.set_color(if opaque.is_some() { png::ColorType::Rgb } else { png::ColorType::Rgba });
        encoder.write_header()?.write_image_data(opaque.as_ref().unwrap_or(&self.rgba))
    }

    fn on_white(&self) -> Vec<u8> {
        let mut rgb = Vec::with_capacity(3 * self.pixels().len());
        self.pixels().iter().for_each(|pixel| rgb.extend_from_slice(&Color::WHITE.under(*pixel)[..3]));
        rgb
    }
}

/// An encoder that writes to memory fails only if a side is too long for its format.
fn unwritable(why: impl std::fmt::Display) -> Error {
    TOO_LARGE.because(format!("image too large for its format: {why}"))
}

pub fn data_url(content_type: &str, file: &[u8]) -> String {
    format!("data:{content_type};base64,{}", STANDARD.encode(file))
}
