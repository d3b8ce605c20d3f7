//! Turns bytes into text. Every crate of Commons does that here, so a file reads the same everywhere.
//!
//! A byte order mark decides the encoding. Otherwise the declared encoding applies, and without one `chardetng` guesses
//! it. Valid UTF-8 is always recognised. UTF-16 is recognised only by its mark.

mod reader;
#[cfg(test)]
mod tests;

pub use encoding_rs::{Encoding, UTF_8};
pub use reader::Reader;

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use std::borrow::Cow;
use std::io::{self, Read};
use std::path::Path;

/// How many bytes a guess examines after the leading ASCII. Guessing is slow, and more input rarely changes the result.
const SAMPLE_BYTES: usize = 64 << 10;

/// Returns the text without its byte order mark. An invalid sequence becomes U+FFFD.
pub fn decode<'a>(bytes: &'a [u8], declared: Option<&'static Encoding>) -> Cow<'a, str> {
    declared.unwrap_or_else(|| guess(bytes)).decode(bytes).0
}

fn guess(bytes: &[u8]) -> &'static Encoding {
    let sample_end = bytes.len().min(Encoding::ascii_valid_up_to(bytes) + SAMPLE_BYTES);
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(&bytes[..sample_end], sample_end == bytes.len());
    detector.guess(None, Utf8Detection::Allow)
}

/// Returns whether a file is not text. Any bytes are valid in some encoding, so this goes by control characters.
pub fn is_binary(file: &[u8]) -> bool {
    let is_unusual = |c: char| c < ' ' && !matches!(c, '\t'..='\r' | '\x1a' | '\x1b');
    match str::from_utf8(file) {
        Ok(text) => text.contains('\0'),
        Err(_) => decode(file, Some(UTF_8)).contains(is_unusual),
    }
}

/// Reads a text file. It fails if the file is binary or has an invalid sequence.
pub fn read(path: impl AsRef<Path>) -> io::Result<String> {
    read_from(std::fs::File::open(path)?)
}

/// Works like [`read`] for any source.
pub fn read_from(mut source: impl Read) -> io::Result<String> {
    let mut bytes = vec![];
    source.read_to_end(&mut bytes)?;
    if is_binary(&bytes) {
        let why = "this is binary data, or UTF-16 without a byte order mark: save it as UTF-8";
        return Err(io::Error::new(io::ErrorKind::InvalidData, why));
    }
    let text = io::read_to_string(Reader::new(&bytes[..], None))?;
    // Concatenated files, such as a chain of certificates, have a mark at the start of each part.
    Ok(text.replace("\n\u{feff}", "\n"))
}
