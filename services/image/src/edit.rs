//! What `Resize` asks for, as a pure function from file to file.

use super::api::*;
use sdk::Result;
use service_support_picture::{Color, Format, Orientation, Picture, QUALITY, largest};

/// The default changes nothing.
#[derive(Default, PartialEq)]
pub struct Edit {
    turns: Vec<Orientation>,
    /// Width and height; one that was not given is [`ANY`].
    size: Option<(u32, u32, Fit)>,
    crop: Option<(u32, u32, Anchor)>,
    blur: i32,
    grayscale: bool,
    quality: Option<u8>,
}

const ANY: u32 = u32::MAX;

/// See [`Picture::crop`].
type Anchor = (u32, u32);
const CENTER: Anchor = (1, 1);
const ANCHORS: [&str; 9] =
    ["top left", "top", "top right", "left", "center", "right", "bottom left", "bottom", "bottom right"];

/// A file that is known to be a picture.
pub struct Encoded {
    pub file: Vec<u8>,
    pub details: Details,
}

impl Encoded {
    pub fn checked(file: Vec<u8>) -> Result<Encoded> {
        let (picture, format) = Picture::decode(&file)?;
        Ok(Encoded::of(file, &picture, format))
    }

    fn of(file: Vec<u8>, picture: &Picture, format: &str) -> Encoded {
        let (content_type, width, height) = (format!("image/{format}"), picture.width.into(), picture.height.into());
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
            _ => return Err(BAD_EDIT.because("rotate: 0, 90, 180 or 270")),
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
        })
    }

    pub fn apply(self, file: &[u8], format: Option<Format>) -> Result<Encoded> {
        let (picture, source) = Picture::decode(file)?;
        let mut picture = self.turns.into_iter().fold(picture, Picture::turn);
        if let Some((width, height, fit)) = self.size {
            picture = resize(picture, width, height, fit)?;
        }
        if let Some((width, height, anchor)) = self.crop {
            picture = picture.crop(width, height, anchor);
        }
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
        Ok(Encoded::of(picture.encode(format, self.quality.unwrap_or(QUALITY))?, &picture, format.name()))
    }
}

fn resize(picture: Picture, width: u32, height: u32, fit: Fit) -> Result<Picture> {
    let (own, wanted) = ((picture.width, picture.height), (width, height));
    let (part, (width, height)) = match fit {
        Fit::Fill => (own, wanted),
        Fit::Cover => (largest(wanted, own), wanted),
        Fit::Contain => (own, largest(own, wanted)),
    };
    if width.max(height) > SIDE_MAX {
        return Err(BAD_EDIT.because(format!("width, height: {width} × {height} has a side over {SIDE_MAX}")));
    }
    picture.crop(part.0, part.1, CENTER).resize(width, height)
}
