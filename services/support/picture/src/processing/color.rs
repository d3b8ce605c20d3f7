//! Colours, and their hexadecimal notation in requests.

use crate::BAD_COLOR;
use sdk::Result;
use std::fmt;

/// A colour as `0xrrggbb`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Color(pub u32);

impl Color {
    pub const BLACK: Color = Color(0);
    pub const WHITE: Color = Color(0xffffff);

    /// Parses `#rrggbb`, or `rrggbb` as it is written in a URL. Returns `None` if the text is empty.
    pub fn parse(field: &str, text: &str) -> Result<Option<Color>> {
        let digits = text.strip_prefix('#').unwrap_or(text);
        match u32::from_str_radix(digits, 16) {
            _ if text.is_empty() => Ok(None),
            Ok(color) if digits.len() == 6 && !digits.starts_with('+') => Ok(Some(Color(color))),
            _ => Err(BAD_COLOR.because(format!("{field}: must be a colour such as #1a2b3c"))),
        }
    }

    pub fn rgba(self) -> [u8; 4] {
        (self.0 << 8 | 0xff).to_be_bytes()
    }

    /// Returns the opaque pixel that results from drawing `pixel` over this colour.
    pub fn under(self, pixel: [u8; 4]) -> [u8; 4] {
        let (ground, alpha) = (self.rgba(), u32::from(pixel[3]));
        let mix = |n: usize| ((u32::from(pixel[n]) * alpha + u32::from(ground[n]) * (255 - alpha) + 127) / 255) as u8;
        [mix(0), mix(1), mix(2), 255]
    }

    /// Returns the perceived brightness of a pixel (BT.709).
    pub fn luma([red, green, blue, _]: [u8; 4]) -> u8 {
        ((2126 * u32::from(red) + 7152 * u32::from(green) + 722 * u32::from(blue) + 5000) / 10_000) as u8
    }
}

impl fmt::Display for Color {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "#{:06x}", self.0)
    }
}
