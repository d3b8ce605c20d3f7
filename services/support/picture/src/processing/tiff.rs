//! The header of a TIFF file, and TIFF files with a palette.
//!
//! The decoder does not read palettes. It is therefore given a copy of the file that is labelled as greyscale, and the
//! grey values that it returns are looked up in the palette.

use super::header::Header;
use image::{DynamicImage, RgbaImage};

const SHORT: u32 = 3;
const LONG: u32 = 4;

// The tags of TIFF 6.0, and the one that the ICC specification adds.
const WIDTH: u32 = 256;
const HEIGHT: u32 = 257;
const BITS_PER_SAMPLE: u32 = 258;
const COMPRESSION: u32 = 259;
const PHOTOMETRIC: u32 = 262;
const SAMPLES_PER_PIXEL: u32 = 277;
const COLOR_MAP: u32 = 320;
const TILE_WIDTH: u32 = 322;
const TILE_HEIGHT: u32 = 323;
const ICC_PROFILE: u32 = 34675;

// Values of `PHOTOMETRIC`.
const BLACK_IS_ZERO: u32 = 1;
const PALETTE: u32 = 3;

/// Reads a number of a given length in bytes at an offset, in the file's byte order.
type ReadNumber = fn(&[u8], usize, usize) -> Option<u32>;

/// One field of the file's first directory.
struct Field {
    tag: u32,
    count: usize,
    /// The position of the four bytes that hold the value or, if the value is longer, its offset.
    at: usize,
    /// The value and its length in bytes, if it is a single integer.
    scalar: Option<(u32, usize)>,
}

/// The colours of a palette TIFF, and the layout of its indexes.
pub struct Palette {
    colors: Vec<[u8; 3]>,
    bits: u32,
    width: u32,
}

pub fn header(file: &[u8], number: ReadNumber) -> Option<Header<'_>> {
    let (mut header, fields) = (Header { exif: file, ..Header::of("tiff") }, fields(file, number)?);
    let (mut has_palette, mut icc, mut samples, mut bits) = (false, None, 1, 1);
    for field in &fields {
        let value = field.scalar.map(|(value, _)| value);
        match field.tag {
            WIDTH | TILE_WIDTH => header.claim(value?, 0),
            HEIGHT | TILE_HEIGHT => header.claim(0, value?),
            // Reject JPEG compression, because each strip is then a JPEG file of its own, which could have any size.
            COMPRESSION if matches!(value?, 6 | 7) => return None,
            SAMPLES_PER_PIXEL if value? > 5 => return None,
            SAMPLES_PER_PIXEL => samples = value?,
            // There is one bit depth per channel, and up to two fit into the field itself. Only the first is read,
            // because the decoder requires all to be equal.
            BITS_PER_SAMPLE if field.count <= 2 => bits = value.or_else(|| number(file, field.at, 2))?,
            BITS_PER_SAMPLE => bits = number(file, number(file, field.at, 4)? as usize, 2).unwrap_or(0),
            PHOTOMETRIC => has_palette = value == Some(PALETTE),
            ICC_PROFILE => icc = file.get(number(file, field.at, 4)? as usize..).and_then(|it| it.get(..field.count)),
            _ => {}
        }
    }
    header.buffer_bytes = u64::from(samples) * if (1..=16).contains(&bits) { u64::from(bits.div_ceil(8)) } else { 4 };
    header.icc = icc.unwrap_or_default().to_vec();
    if has_palette {
        let palette = Palette::read(file, &fields, number)?;
        (header.stripped, header.palette) = (Some(as_greyscale(file, &fields, palette.bits)), Some(palette));
    }
    Some(header)
}

fn fields(file: &[u8], number: ReadNumber) -> Option<Vec<Field>> {
    let directory = number(file, 4, 4)? as usize;
    let field = |start: usize| {
        let (count, at) = (number(file, start + 4, 4).filter(|count| *count as usize <= file.len())?, start + 8);
        let bytes = match (number(file, start + 2, 2)?, count) {
            (SHORT, 1) => Some(2),
            (LONG, 1) => Some(4),
            _ => None,
        };
        let scalar = bytes.and_then(|bytes| Some((number(file, at, bytes)?, bytes)));
        Some(Field { tag: number(file, start, 2)?, count: count as usize, at, scalar })
    };
    (0..number(file, directory, 2)? as usize).map(|n| field(directory + 2 + 12 * n)).collect()
}

/// Returns a copy of the file that is labelled as greyscale. The decoder has no greyscale of 2 or 4 bits, so those
/// rows are labelled as narrower rows of 8 bits, which have the same bytes.
fn as_greyscale(file: &[u8], fields: &[Field], bits: u32) -> Vec<u8> {
    let (mut copy, is_packed) = (file.to_vec(), matches!(bits, 2 | 4));
    for (field, (old, bytes)) in fields.iter().filter_map(|field| Some((field, field.scalar?))) {
        let new = match field.tag {
            PHOTOMETRIC => BLACK_IS_ZERO,
            BITS_PER_SAMPLE if is_packed => 8,
            WIDTH | TILE_WIDTH if is_packed => old.div_ceil(8 / bits),
            _ => continue,
        };
        let value = &mut copy[field.at..field.at + bytes];
        value.copy_from_slice(&new.to_le_bytes()[..bytes]);
        if file.starts_with(b"MM") {
            value.reverse();
        }
    }
    copy
}

impl Palette {
    fn read(file: &[u8], fields: &[Field], number: ReadNumber) -> Option<Palette> {
        let find = |tag| fields.iter().find(|field| field.tag == tag);
        let map = find(COLOR_MAP)?;
        let bits = [1, 2, 4, 8].into_iter().find(|bits| map.count == 3 << bits)?;
        // The map holds all reds, then all greens, then all blues, in 16 bits each.
        let start = number(file, map.at, 4)? as usize;
        let parts: Vec<u32> = (0..map.count).map(|n| number(file, start + 2 * n, 2)).collect::<Option<_>>()?;
        // Some programs wrongly write 8-bit values.
        let shift = if parts.iter().all(|part| *part < 256) { 0 } else { 8 };
        let color = |index: usize| [0, 1, 2].map(|channel| (parts[(channel << bits) + index] >> shift) as u8);
        Some(Palette { colors: (0..1 << bits).map(color).collect(), bits, width: find(WIDTH)?.scalar?.0 })
    }

    /// Replaces the decoded grey values by their colours. Returns `None` if they do not have the expected layout.
    pub fn apply(&self, indexes: &DynamicImage) -> Option<DynamicImage> {
        let channels = match indexes {
            DynamicImage::ImageLuma8(_) => 1,
            DynamicImage::ImageLumaA8(_) if self.bits == 8 => 2,
            _ => return None,
        };
        // The decoder itself unpacks pixels of one bit, to 0 and 255.
        let (bits, per_byte) = (self.bits as usize, if self.bits == 1 { 1 } else { 8 / self.bits as usize });
        let mut rgba = Vec::with_capacity(4 * self.width as usize * indexes.height() as usize);
        for row in indexes.as_bytes().chunks(indexes.width() as usize * channels) {
            for x in 0..self.width as usize {
                let byte = *row.get(x / per_byte * channels)?;
                let index = usize::from(byte) >> (8 - bits * (x % per_byte + 1)) & (self.colors.len() - 1);
                let [red, green, blue] = self.colors[index];
                rgba.extend([red, green, blue, if channels == 2 { row[2 * x + 1] } else { 255 }]);
            }
        }
        RgbaImage::from_raw(self.width, indexes.height(), rgba).map(DynamicImage::ImageRgba8)
    }
}
