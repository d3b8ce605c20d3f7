//! ICC colour profiles, which say what colours the numbers in a file stand for.
//!
//! Results are written without a profile, and viewers read such a file as sRGB, so pixels are converted to sRGB. RGB
//! and greyscale profiles are applied. A damaged profile is ignored, as browsers ignore it. So is a CMYK profile,
//! because the decoders return CMYK pixels already converted to RGB.

use super::Picture;
use moxcms::{ColorProfile, DataColorSpace, Layout, Transform8BitExecutor, TransformOptions};
use std::sync::Arc;

/// Larger profiles are ignored. The ones that cameras and screens embed have a few kilobytes.
pub(crate) const PROFILE_BYTES_MAX: usize = 4 << 20;
/// The number of pixels that are converted at a time, so that no second copy of the picture is needed.
const BATCH_PIXELS: usize = 4096;

/// The colour profile of a file. It is empty if the file has none.
pub struct Profile(Vec<u8>);

struct Conversion {
    transform: Arc<Transform8BitExecutor>,
    is_gray: bool,
}

impl Profile {
    pub(crate) fn new(icc: Vec<u8>) -> Profile {
        Profile(if icc.len() <= PROFILE_BYTES_MAX { icc } else { vec![] })
    }

    /// Converts a picture from this profile to sRGB.
    pub fn to_srgb(&self, mut picture: Picture) -> Picture {
        if let Some(conversion) = self.conversion().filter(Conversion::changes_colors) {
            picture.rgba.as_chunks_mut().0.chunks_mut(BATCH_PIXELS).for_each(|pixels| conversion.apply(pixels));
        }
        picture
    }

    fn conversion(&self) -> Option<Conversion> {
        let source = ColorProfile::new_from_slice(&self.0).ok()?;
        let layout = match source.color_space {
            DataColorSpace::Rgb => Layout::Rgba,
            DataColorSpace::Gray => Layout::GrayAlpha,
            _ => return None,
        };
        let (srgb, options) = (ColorProfile::new_srgb(), TransformOptions::default());
        let transform = source.create_transform_8bit(layout, &srgb, Layout::Rgba, options).ok()?;
        Some(Conversion { transform, is_gray: layout == Layout::GrayAlpha })
    }
}

impl Conversion {
    fn apply(&self, pixels: &mut [[u8; 4]]) {
        let source = match self.is_gray {
            // Ignore a greyscale profile in a colour picture. It is a mistake of the program that wrote the file.
            true if pixels.iter().any(|[red, green, blue, _]| red != green || green != blue) => return,
            true => pixels.iter().flat_map(|[gray, .., alpha]| [*gray, *alpha]).collect(),
            false => pixels.as_flattened().to_vec(),
        };
        self.transform.transform(&source, pixels.as_flattened_mut()).expect("the buffers have equal pixel counts");
    }

    /// Returns whether the profile differs from sRGB. Converting from one of the many variants of sRGB would only add
    /// rounding errors.
    fn changes_colors(&self) -> bool {
        let sample = |n: u8| if self.is_gray { [n, n, n] } else { [n / 36, n / 6 % 6, n % 6].map(|step| 51 * step) };
        let before: Vec<_> = (0..216).map(sample).map(|[red, green, blue]| [red, green, blue, 255]).collect();
        let mut after = before.clone();
        self.apply(&mut after);
        before.as_flattened().iter().zip(after.as_flattened()).any(|(old, new)| old.abs_diff(*new) > 2)
    }
}
