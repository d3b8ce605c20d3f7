//! Removal of metadata from a file, without compressing its pixels again.
//!
//! A GPS position can be in Exif, in XMP, in a maker's own records, or in a video or second picture that a phone
//! appends to the file. So this module does not search for it. It copies only the parts that are known to be needed for
//! display: the pixels, the animation and the colour profile. The orientation is written into a new Exif record.

use super::decode::unrecognised;
use super::header::{self, big, little};
use super::{Format, Orientation, Picture, QUALITY};
use sdk::Result;

const PNG_CHUNKS: [&[u8]; 15] = [
    b"IHDR", b"PLTE", b"tRNS", b"IDAT", b"IEND", b"iCCP", b"sRGB", b"gAMA", b"cHRM", b"cICP", b"sBIT", b"pHYs",
    b"acTL", b"fcTL", b"fdAT",
];
const WEBP_CHUNKS: [&[u8]; 7] = [b"VP8X", b"ICCP", b"ANIM", b"ANMF", b"ALPH", b"VP8 ", b"VP8L"];
/// The flags of a WebP's `VP8X` chunk that announce metadata.
const WEBP_HAS_EXIF: u8 = 0x08;
const WEBP_HAS_XMP: u8 = 0x04;

/// Returns the file without its metadata. A TIFF is returned as a PNG of its first page, because its metadata and its
/// pixels share one structure.
pub fn strip_metadata(file: &[u8]) -> Result<Vec<u8>> {
    let header = header::read(file).ok_or_else(|| unrecognised(file))?;
    let exif = Orientation::from_exif_chunk(header.exif).filter(|it| *it != Orientation::NoTransforms).map(exif);
    let stripped = match header.format {
        "jpeg" => jpeg(file, exif),
        "png" => png(file, exif),
        "webp" => header.stripped.and_then(|riff| webp(&riff, exif)),
        "gif" => gif(file),
        // This format has no metadata.
        "bmp" => Some(file.to_vec()),
        _ => Some(Picture::decode(file)?.0.encode(Format::Png, QUALITY)?),
    };
    stripped.ok_or_else(|| unrecognised(file))
}

/// Returns an Exif record whose only field is the orientation.
fn exif(orientation: Orientation) -> Vec<u8> {
    let (header, field) = (b"MM\0\x2a\0\0\0\x08\0\x01", b"\x01\x12\0\x03\0\0\0\x01");
    [&header[..], field, &[0, orientation.to_exif(), 0, 0], &[0; 4]].concat()
}

fn jpeg(file: &[u8], mut exif: Option<Vec<u8>>) -> Option<Vec<u8>> {
    let (mut kept, mut rest, mut in_scan) = (file[..2].to_vec(), &file[2..], false);
    loop {
        // Find the next marker. Restart markers (d0 to d7) are part of the compressed pixels, and some cameras write
        // stray bytes between segments.
        let next = rest.windows(2).position(|pair| matches!(pair, [0xff, 1..=0xcf | 0xd8..=0xfe]));
        let (skipped, from_marker) = rest.split_at(next.unwrap_or(rest.len()));
        if in_scan {
            kept.extend_from_slice(skipped);
        }
        if matches!(from_marker, [] | [_, 0xd9, ..]) {
            kept.extend([0xff, 0xd9]);
            return Some(kept);
        }
        let (segment, after) = from_marker.split_at_checked(2 + big(from_marker, 2, 2)? as usize)?;
        let (marker, body) = (segment[1], segment.get(4..)?);
        // JFIF requires its own segment to come first.
        if let Some(exif) = exif.take_if(|_| marker != 0xe0) {
            kept.extend([&[0xff, 0xe1, 0, 8 + exif.len() as u8][..], b"Exif\0\0", &exif].concat());
        }
        let is_needed = match marker {
            0xc0..=0xcf | 0xda..=0xdf => true,
            0xe0 => body.starts_with(b"JFIF\0"),
            0xe2 => body.starts_with(header::JPEG_ICC),
            0xee => body.starts_with(b"Adobe"),
            _ => false,
        };
        if is_needed {
            kept.extend_from_slice(segment);
        }
        (rest, in_scan) = (after, marker == 0xda);
    }
}

fn png(file: &[u8], mut exif: Option<Vec<u8>>) -> Option<Vec<u8>> {
    let (mut kept, mut rest) = (file[..8].to_vec(), &file[8..]);
    loop {
        let (chunk, after) = rest.split_at_checked(12 + big(rest, 0, 4)? as usize)?;
        let kind = &chunk[4..8];
        if PNG_CHUNKS.contains(&kind) {
            kept.extend_from_slice(chunk);
        }
        if let Some(exif) = exif.take_if(|_| kind == b"IHDR") {
            let content = [b"eXIf", &exif[..]].concat();
            kept.extend((exif.len() as u32).to_be_bytes());
            kept.extend_from_slice(&content);
            kept.extend(crc32fast::hash(&content).to_be_bytes());
        }
        if kind == b"IEND" {
            return Some(kept);
        }
        rest = after;
    }
}

/// `riff` is the file without any bytes that follow its declared end.
fn webp(riff: &[u8], exif: Option<Vec<u8>>) -> Option<Vec<u8>> {
    let (mut kept, mut rest) = (riff.get(..12)?.to_vec(), &riff[12..]);
    while !rest.is_empty() {
        let length = 8 + (little(rest, 4, 4)? as usize).next_multiple_of(2);
        let (chunk, after) = rest.split_at(length.min(rest.len()));
        if WEBP_CHUNKS.contains(&&chunk[..4]) {
            kept.extend_from_slice(chunk);
        }
        rest = after;
    }
    if kept.get(12..16)? == b"VP8X" {
        *kept.get_mut(20)? &= !(WEBP_HAS_EXIF | WEBP_HAS_XMP);
        if let Some(exif) = exif {
            kept[20] |= WEBP_HAS_EXIF;
            kept.extend([&b"EXIF"[..], &(exif.len() as u32).to_le_bytes(), &exif].concat());
        }
    }
    let length = kept.len() as u32 - 8;
    kept[4..8].copy_from_slice(&length.to_le_bytes());
    Some(kept)
}

fn gif(file: &[u8]) -> Option<Vec<u8>> {
    let (start, mut rest) = file.split_at_checked(13 + header::gif_palette_bytes(file[10]))?;
    let mut kept = start.to_vec();
    loop {
        let (first_block, is_needed) = match rest {
            [b',', ..] => (11 + header::gif_palette_bytes(*rest.get(9)?), true),
            // Keep only the extensions that hold a frame's timing or the animation's loop count.
            [b'!', label, body @ ..] => (2, *label == 0xf9 || body.starts_with(b"\x0bNETSCAPE2.0")),
            _ => break,
        };
        let (part, after) = rest.split_at(header::gif_blocks_end(rest, first_block)?);
        if is_needed {
            kept.extend_from_slice(part);
        }
        rest = after;
    }
    kept.push(b';');
    Some(kept)
}
