//! Finds the character set of a file and decodes it.

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};

/// How many bytes the detector examines. It is slow, and more input rarely changes its guess.
const SAMPLE_BYTES: usize = 64 << 10;

/// Decodes a text file, or returns `None` if the file is binary.
///
/// A byte order mark decides the encoding and is removed. Without one the file is read as UTF-8, as UTF-16 if it has
/// NUL bytes, and otherwise in the legacy charset that fits it best, such as Windows-1252 or Shift_JIS.
pub fn decode_text(file: &[u8]) -> Option<String> {
    let file = match Encoding::for_bom(file) {
        Some((encoding, mark)) if encoding != UTF_8 => return utf_16(encoding, &file[mark..]),
        Some((_, mark)) => &file[mark..],
        None => file,
    };
    if file.contains(&0) {
        return unmarked_utf_16(file);
    }
    if let Ok(text) = std::str::from_utf8(file) {
        return Some(text.into());
    }
    if file.iter().any(|&byte| is_binary(byte.into())) {
        return None;
    }
    Some(damaged_utf_8(file).unwrap_or_else(|| legacy(file)))
}

/// Returns whether this is a control character that text files do not contain.
fn is_binary(character: char) -> bool {
    character < ' ' && !matches!(character, '\t'..='\r' | '\x1a' | '\x1b')
}

fn utf_16(encoding: &'static Encoding, file: &[u8]) -> Option<String> {
    let text = encoding.decode_without_bom_handling_and_without_replacement(file)?;
    (!text.contains(is_binary)).then(|| text.into_owned())
}

/// Decodes UTF-16 without a byte order mark. It picks the byte order that yields more ASCII, because text in any script
/// has separators and line ends.
fn unmarked_utf_16(file: &[u8]) -> Option<String> {
    let ascii = |text: &String| text.bytes().filter(u8::is_ascii).count();
    let text = [UTF_16BE, UTF_16LE].into_iter().filter_map(|encoding| utf_16(encoding, file)).max_by_key(ascii)?;
    // Small binary files can be valid UTF-16 by chance, so at least one character in fifty must be ASCII.
    (ascii(&text) * 100 >= file.len()).then_some(text)
}

/// Decodes UTF-8 that has a few invalid sequences. Decoding it as a legacy charset would garble all the valid accented
/// characters.
fn damaged_utf_8(file: &[u8]) -> Option<String> {
    let file = join_folded_characters(file);
    let (mut valid, mut invalid) = (0, 0);
    for chunk in file.utf8_chunks() {
        valid += chunk.valid().chars().filter(|character| !character.is_ascii()).count();
        invalid += usize::from(!chunk.invalid().is_empty());
    }
    (valid > 4 * invalid).then(|| String::from_utf8_lossy(&file).into_owned())
}

/// Removes line breaks that split a UTF-8 sequence. Some vCard writers wrap lines after 75 bytes, even in the middle of
/// a character.
fn join_folded_characters(mut rest: &[u8]) -> Vec<u8> {
    let mut joined = Vec::with_capacity(rest.len());
    while let [byte, after @ ..] = rest {
        joined.push(*byte);
        rest = match after {
            [b'\r', b'\n', b' ' | b'\t', 0x80..=0xbf, ..] if !byte.is_ascii() => &after[3..],
            [b'\n', b' ' | b'\t', 0x80..=0xbf, ..] if !byte.is_ascii() => &after[2..],
            _ => after,
        };
    }
    joined
}

fn legacy(file: &[u8]) -> String {
    // Lines of plain ASCII say nothing about the charset, and a photo in a vCard has thousands of them.
    let lines = file.split_inclusive(|&byte| byte == b'\n').filter(|line| !line.is_ascii());
    let sample: Vec<u8> = lines.flatten().copied().take(SAMPLE_BYTES).collect();
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(&sample, sample.len() < SAMPLE_BYTES);
    detector.guess(None, Utf8Detection::Deny).decode_without_bom_handling(file).0.into_owned()
}
