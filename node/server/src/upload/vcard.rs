//! What must happen to a vCard file before it is decoded.

use std::borrow::Cow;

/// Returns whether a file starts as a vCard does.
pub fn is_vcard(file: &[u8]) -> bool {
    String::from_utf8_lossy(&file[..file.len().min(64)]).to_ascii_uppercase().contains("BEGIN:VCARD")
}

/// Unfolds the lines of a vCard that were folded in the middle of a UTF-8 sequence, as section 3.2 of RFC 6350 asks.
/// The reader of vCards cannot do that, because it receives text.
pub fn with_whole_characters(file: &[u8]) -> Cow<'_, [u8]> {
    if !is_vcard(file) || str::from_utf8(file).is_ok() {
        return file.into();
    }
    let (mut joined, mut rest) = (Vec::with_capacity(file.len()), file);
    while let [byte, after @ ..] = rest {
        joined.push(*byte);
        rest = match after {
            [b'\r', b'\n', b' ' | b'\t', 0x80..=0xbf, ..] if !byte.is_ascii() => &after[3..],
            [b'\n', b' ' | b'\t', 0x80..=0xbf, ..] if !byte.is_ascii() => &after[2..],
            _ => after,
        };
    }
    joined.into()
}
