//! The edits that `Resize` and `Convert` make, as a pure function from one file to another.

use crate::api::*;
use sdk::Result;
use service_support_picture::{
    Color, Decoded, Footprint, Format, Orientation, Picture, QUALITY, WorkMemory, largest, oriented,
};

/// A list of edits. The default changes nothing.
#[derive(Default, PartialEq)]
pub struct Edit {
    turns: Vec<Orientation>,
    /// The width and height. A side that was not given is [`ANY`].
    size: Option<(u32, u32, Fit)>,
    crop: Option<(u32, u32, Anchor)>,
    blur: i32,
    grayscale: bool,
    quality: Option<u8>,
    is_stored: bool,
}

const ANY: u32 = u32::MAX;

/// See [`Picture::crop`].
type Anchor = (u32, u32);
const CENTER: Anchor = (1, 1);
const ANCHORS: [&str; 9] =
    ["top left", "top", "top right", "left", "center", "right", "bottom left", "bottom", "bottom right"];

/// The largest result that is returned in the response. As base64, it must fit in one frame of the wire protocol.
const INLINE_BYTES_MAX: usize = 6 << 20;

/// A file that is known to be a picture.
pub struct Encoded {
    pub file: Vec<u8>,
    pub details: Details,
}

impl Encoded {
    pub fn checked(file: Vec<u8>, memory: &WorkMemory) -> Result<Encoded> {
        let footprint = Footprint::of(&file)?;
        let _reserved = footprint.reserve(memory, footprint.to_decode())?;
        let decoded = Decoded::new(&file)?;
        Ok(Encoded::of(file, decoded.size(), decoded.format))
    }

    fn of(file: Vec<u8>, size: (u32, u32), format: &str) -> Encoded {
        let (content_type, width, height) = (format!("image/{format}"), size.0.into(), size.1.into());
        Encoded { file, details: Details { content_type, width, height, ..Default::default() } }
    }
}

impl Edit {
    pub fn of(req: &ResizeRequest) -> Result<Edit> {
        let rotate = match req.rotate {
            0 => None,
            90 => Some(Orientation::Rotate90),
            180 => Some(Orientation::Rotate180),
            270 => Some(Orientation::Rotate270),
            _ => return Err(BAD_EDIT.because("rotate: must be 0, 90, 180 or 270")),
        };
        let flip = match req.flip {
            Flip::None => None,
            Flip::Horizontal => Some(Orientation::FlipHorizontal),
            Flip::Vertical => Some(Orientation::FlipVertical),
        };
        let side = |given: i64| u32::try_from(given).ok().filter(|side| *side > 0).unwrap_or(ANY);
        let sides = |width, height| Some((side(width), side(height))).filter(|both| *both != (ANY, ANY));
        let fit = if req.width > 0 && req.height > 0 { req.fit } else { Fit::Contain };
        let crop = &req.crop_options;
        let anchor = (0..).zip(ANCHORS).find(|(_, word)| *word == crop.anchor).map_or(CENTER, |(n, _)| (n % 3, n / 3));
        Ok(Edit {
            turns: rotate.into_iter().chain(flip).collect(),
            size: sides(req.width, req.height).map(|(width, height)| (width, height, fit)),
            crop: sides(crop.width.into(), crop.height.into()).map(|(width, height)| (width, height, anchor)),
            blur: req.blur,
            grayscale: req.grayscale,
            quality: u8::try_from(req.quality).ok().filter(|quality| *quality > 0),
            is_stored: req.output_url,
        })
    }

    /// Returns whether the edit changes nothing.
    pub fn is_empty(&self) -> bool {
        *self == Edit { is_stored: self.is_stored, ..Edit::default() }
    }

    /// Returns the target size, or `None` if the source is not resized, and the factor by which the source is reduced
    /// before resizing.
    fn plan(&self, source: (u32, u32)) -> Result<(Option<(u32, u32)>, u32)> {
        let turned = self.turns.iter().copied().fold(source, oriented);
        let target = self.size.map(|(width, height, fit)| target_size(turned, (width, height), fit)).transpose()?;
        Ok((target, target.map_or(1, |target| reduction(turned, target, self.is_stored))))
    }

    /// Reserves the memory that the edit needs, and then applies the edit to `file`.
    pub fn apply(&self, file: &[u8], format: Option<Format>, memory: &WorkMemory) -> Result<Encoded> {
        let footprint = Footprint::of(file)?;
        let needs =
            |source| self.plan(source).map(|(target, factor)| footprint.to_edit(factor, target.unwrap_or(source)));
        let estimate = needs(footprint.size).unwrap_or(footprint.to_decode());
        let reserved = footprint.reserve(memory, estimate)?;
        let decoded = Decoded::new(file)?;
        // A picture that is smaller than its headers declare can have a different aspect ratio, and therefore produce a
        // larger result.
        let needed = needs(decoded.size())?;
        if needed <= estimate {
            return self.edit(decoded, format);
        }
        drop((decoded, reserved));
        let _reserved = footprint.reserve(memory, needed)?;
        self.edit(Decoded::new(file)?, format)
    }

    fn edit(&self, decoded: Decoded, format: Option<Format>) -> Result<Encoded> {
        let (source, (target, factor)) = (decoded.format, self.plan(decoded.size())?);
        let (picture, profile) = decoded.into_picture(factor);
        let mut picture = self.turns.iter().copied().fold(picture, Picture::turn);
        if let Some((target, (.., fit))) = target.zip(self.size) {
            if fit == Fit::Cover {
                let (width, height) = largest(target, (picture.width, picture.height));
                picture = picture.crop(width, height, CENTER);
            }
            picture = picture.resize(target.0, target.1)?;
        }
        if let Some((width, height, anchor)) = self.crop {
            picture = picture.crop(width, height, anchor);
        }
        // Colours are converted after resizing, when there are usually far fewer pixels.
        picture = profile.to_srgb(picture);
        if self.blur > 0 {
            picture = picture.blur(self.blur.into())?;
        }
        if self.grayscale {
            for pixel in picture.rgba.as_chunks_mut().0 {
                let luma = Color::luma(*pixel);
                pixel[..3].fill(luma);
            }
        }
        let format = format.unwrap_or(if source == "jpeg" { Format::Jpeg } else { Format::Png });
        let file = picture.encode(format, self.quality.unwrap_or(QUALITY))?;
        Ok(Encoded::of(file, (picture.width, picture.height), format.name()))
    }
}

fn target_size(source: (u32, u32), wanted: (u32, u32), fit: Fit) -> Result<(u32, u32)> {
    let (width, height) = if fit == Fit::Contain { largest(source, wanted) } else { wanted };
    if width.max(height) > SIDE_MAX {
        return Err(BAD_EDIT.because(format!("width, height: a side of {width} × {height} exceeds {SIDE_MAX} pixels")));
    }
    Ok((width, height))
}

/// Returns the factor by which a large picture is reduced by averaging before it is resized, which saves most of the
/// time and memory. The reduced picture, which the Lanczos filter then resizes, is at least 1.5 times the target size.
///
/// The first release accepted sources of up to 50 megapixels and did not reduce them. Such a source is still not
/// reduced if the result is stored, because a call that is retried across an upgrade must write the same bytes.
pub fn reduction(source: (u32, u32), target: (u32, u32), is_stored: bool) -> u32 {
    let unreduced_max = if is_stored { 50_000_000 } else { 4_000_000 };
    if u64::from(source.0) * u64::from(source.1) <= unreduced_max {
        return 1;
    }
    ((source.0 / target.0).min(source.1 / target.1) * 2 / 3).max(1)
}

pub fn check_inline(encoded: &Encoded) -> Result<()> {
    if encoded.file.len() > INLINE_BYTES_MAX {
        return Err(TOO_LARGE.because("result over 6 MB: ask for a smaller one, a jpeg, or outputURL"));
    }
    Ok(())
}
