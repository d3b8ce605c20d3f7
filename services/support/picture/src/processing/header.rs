//! Parsing of a file's headers, to check its size and extract its metadata before a decoder sees it.
//!
//! The size that a decoder reports is not enough. A frame may be larger than its canvas, a tile may be larger than its
//! picture, and a colour profile of a few kilobytes may inflate to hundreds of megabytes.

use super::profile::PROFILE_BYTES_MAX;
use super::tiff::{self, Palette};
use flate2::read::ZlibDecoder;
use std::io::Read;

/// The start of a JPEG segment that holds a part of the colour profile.
pub const JPEG_ICC: &[u8] = b"ICC_PROFILE\0";

#[derive(Default)]
pub struct Header<'a> {
    pub format: &'static str,
    /// The largest width and height that any part of the file declares.
    pub width: u32,
    pub height: u32,
    /// For JPEG and TIFF, the bytes for each pixel that the decoder buffers before it writes its output.
    pub buffer_bytes: u64,
    pub exif: &'a [u8],
    /// The ICC colour profile, or nothing.
    pub icc: Vec<u8>,
    /// The palette of a TIFF, which is applied after decoding.
    pub palette: Option<Palette>,
    /// The copy of the file that the decoder gets, without the parts that it does not need.
    pub stripped: Option<Vec<u8>>,
}

impl Header<'_> {
    pub fn of(format: &'static str) -> Self {
        Header { format, ..Header::default() }
    }

    pub fn claim(&mut self, width: u32, height: u32) {
        (self.width, self.height) = (self.width.max(width), self.height.max(height));
    }
}

/// Returns `None` if the file is damaged or is not in a supported format.
pub fn read(file: &[u8]) -> Option<Header<'_>> {
    match file {
        [0x89, b'P', b'N', b'G', ..] => png(file),
        [0xff, 0xd8, 0xff, ..] => jpeg(file),
        [b'G', b'I', b'F', ..] => gif(file),
        [b'B', b'M', ..] => bmp(file),
        [b'I', b'I', 42, 0, ..] => tiff::header(file, little),
        [b'M', b'M', 0, 42, ..] => tiff::header(file, big),
        [b'R', b'I', b'F', b'F', ..] => webp(file),
        _ => None,
    }
}

pub fn big(file: &[u8], at: usize, bytes: usize) -> Option<u32> {
    Some(file.get(at..at + bytes)?.iter().fold(0, |number, byte| number << 8 | u32::from(*byte)))
}

pub fn little(file: &[u8], at: usize, bytes: usize) -> Option<u32> {
    Some(big(file, at, bytes)?.swap_bytes() >> (32 - 8 * bytes))
}

fn png(file: &[u8]) -> Option<Header<'_>> {
    let (signature, mut rest) = file.split_at_checked(8)?;
    let (mut header, mut stripped) = (Header::of("png"), signature.to_vec());
    let mut icc_chunk = None;
    loop {
        let (chunk, after) = rest.split_at_checked(12 + big(rest, 0, 4)? as usize)?;
        let (kind, body) = (&chunk[4..8], &chunk[8..chunk.len() - 4]);
        if matches!(kind, b"IHDR" | b"PLTE" | b"tRNS" | b"IDAT" | b"IEND") {
            stripped.extend_from_slice(chunk);
        }
        match kind {
            b"IHDR" => header.claim(big(body, 0, 4)?, big(body, 4, 4)?),
            b"eXIf" => header.exif = body,
            b"iCCP" => icc_chunk = Some(body),
            b"IEND" => {
                let icc = icc_chunk.and_then(png_profile).unwrap_or_default();
                return Some(Header { stripped: Some(stripped), icc, ..header });
            }
            _ => {}
        }
        rest = after;
    }
}

/// Inflates the profile in an `iCCP` chunk, where it follows a name, a zero byte and the compression method.
fn png_profile(chunk: &[u8]) -> Option<Vec<u8>> {
    let (compressed, mut icc) = (chunk.get(chunk.iter().position(|byte| *byte == 0)? + 2..)?, vec![]);
    ZlibDecoder::new(compressed).take(PROFILE_BYTES_MAX as u64 + 1).read_to_end(&mut icc).ok()?;
    Some(icc)
}

fn jpeg(file: &[u8]) -> Option<Header<'_>> {
    let (mut header, mut stripped, mut rest) = (Header::of("jpeg"), file[..2].to_vec(), &file[2..]);
    // Each part of a profile starts with its number and the number of parts.
    let mut icc_parts: Vec<(&[u8], &[u8])> = vec![];
    let mut frame = &file[..0];
    loop {
        // Some cameras write stray bytes between segments. They are dropped, so that the decoder finds the same
        // segments as this parser.
        rest = &rest[rest.windows(2).position(|pair| matches!(pair, [0xff, 1..=0xfe]))?..];
        let (segment, after) = rest.split_at_checked(2 + big(rest, 2, 2)? as usize)?;
        let body = segment.get(4..)?;
        match segment[1] {
            0xc0..=0xc2 => {
                header.claim(big(body, 3, 2)?, big(body, 1, 2)?);
                frame = segment;
            }
            0xe1 => header.exif = body.strip_prefix(b"Exif\0\0").unwrap_or(header.exif),
            0xe2 => icc_parts.extend(body.strip_prefix(JPEG_ICC).and_then(|part| part.split_at_checked(2))),
            0xda => {
                header.buffer_bytes = jpeg_buffer_bytes(frame, body);
                icc_parts.sort_by_key(|(number, _)| *number);
                let icc = icc_parts.iter().flat_map(|(_, part)| *part).copied().collect();
                return Some(Header { stripped: Some([&stripped, rest].concat()), icc, ..header });
            }
            _ => {}
        }
        // Keep frames, tables, the restart interval, and the JFIF and Adobe segments, which name the colour space.
        if matches!(segment[1], 0xc0..=0xc2 | 0xc4 | 0xdb | 0xdd | 0xe0 | 0xee) {
            stripped.extend_from_slice(segment);
        }
        rest = after;
    }
}

/// Returns the decoder's buffer size per pixel. For a JPEG with several scans, the decoder buffers coefficients of up
/// to four bytes each until the last scan.
fn jpeg_buffer_bytes(frame: &[u8], first_scan: &[u8]) -> u64 {
    let is_progressive = frame.get(1) == Some(&0xc2);
    if !is_progressive && frame.get(9) == first_scan.first() {
        return 0;
    }
    // The frame header has three bytes per channel. The second holds the channel's horizontal and vertical sampling
    // factors.
    let samples = frame.iter().skip(11).step_by(3).map(|factors| u64::from(factors >> 4) * u64::from(factors & 15));
    (4 * samples.clone().sum::<u64>()).div_ceil(samples.max().unwrap_or(0).max(1))
}

fn gif(file: &[u8]) -> Option<Header<'_>> {
    let (mut header, flags) = (Header::of("gif"), *file.get(10)?);
    header.claim(little(file, 6, 2)?, little(file, 8, 2)?);
    let mut at = 13 + gif_palette_bytes(flags);
    // Skip the extensions before the first frame.
    while file.get(at) == Some(&b'!') {
        at = gif_blocks_end(file, at + 2)?;
    }
    header.claim(little(file, at + 5, 2)?, little(file, at + 7, 2)?);
    (file[at] == b',').then_some(header)
}

/// Returns the length of the palette that the flags of a GIF, or of one of its frames, announce.
pub fn gif_palette_bytes(flags: u8) -> usize {
    if flags & 0x80 == 0 { 0 } else { 6 << (flags & 7) }
}

/// Returns the end of the series of blocks that starts at `at`. Each block starts with its length; the last is empty.
pub fn gif_blocks_end(file: &[u8], mut at: usize) -> Option<usize> {
    while let length @ 1.. = *file.get(at)? {
        at += 1 + usize::from(length);
    }
    Some(at + 1)
}

fn bmp(file: &[u8]) -> Option<Header<'_>> {
    let bytes = if little(file, 14, 4)? == 12 { 2 } else { 4 };
    // The height is negative if the top row comes first.
    let height = little(file, 18 + bytes, bytes)?.cast_signed().unsigned_abs();
    Some(Header { width: little(file, 18, bytes)?, height, ..Header::of("bmp") })
}

fn webp(file: &[u8]) -> Option<Header<'_>> {
    let (mut header, mut at, end) = (Header::of("webp"), 12, 8 + little(file, 4, 4)? as usize);
    let lossy = |body: &[u8]| Some((little(body, 6, 2)? & 0x3fff, little(body, 8, 2)? & 0x3fff));
    let (mut frame_end, mut frame_size, mut after_alpha) = (0, (0, 0), false);
    while at < end {
        let length = little(file, at + 4, 4)? as usize;
        let (kind, body) = (&file[at..at + 4], file.get(at + 8..at + 8 + length)?);
        let (next, in_frame) = (at + 8 + length.next_multiple_of(2), at < frame_end);
        // After a frame, the decoder continues at the frame's declared end. If a chunk extended past that end, this
        // parser would skip data that the decoder reads.
        if in_frame && (next > frame_end || kind == b"ANMF") {
            return None;
        }
        // The decoder reads the chunk after a frame's alpha chunk as lossy pixels, and panics if they are larger than
        // the frame.
        if after_alpha && (kind != b"VP8 " || lossy(body)? != frame_size) {
            return None;
        }
        after_alpha = in_frame && kind == b"ALPH";
        match kind {
            b"ANMF" => (frame_end, frame_size) = (next, (little(body, 6, 3)? + 1, little(body, 9, 3)? + 1)),
            b"VP8X" => header.claim(little(body, 4, 3)? + 1, little(body, 7, 3)? + 1),
            b"VP8 " => header.claim(lossy(body)?.0, lossy(body)?.1),
            b"VP8L" => header.claim((little(body, 1, 4)? & 0x3fff) + 1, (little(body, 1, 4)? >> 14 & 0x3fff) + 1),
            b"ICCP" => header.icc = body.to_vec(),
            b"EXIF" => header.exif = body.strip_prefix(b"Exif\0\0").unwrap_or(body),
            _ => {}
        }
        // A frame of an animation contains chunks of its own.
        at = if kind == b"ANMF" { at + 8 + 16 } else { next };
    }
    Some(Header { stripped: Some(file.get(..end)?.to_vec()), ..header })
}
