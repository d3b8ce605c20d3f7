//! Reads the small text files that hold tokens, secrets, keys and certificates, however an editor or shell saved them.
//! Windows PowerShell's `>` writes UTF-16, and Notepad can add a byte order mark.
//!
//! This module is shared by the crates of Commons, and is not part of the public API.

use std::io::{self, Read};
use std::path::Path;

/// Converts UTF-16 to UTF-8 and removes byte order marks. All other bytes stay as they are.
pub fn to_utf8(file: &[u8]) -> Vec<u8> {
    let converted = utf16(file);
    let lines = converted.as_ref().map_or(file, |text| text.as_bytes()).split_inclusive(|byte| *byte == b'\n');
    // A chain of certificates that was concatenated from several files has a mark at the start of each.
    lines.flat_map(|line| line.strip_prefix("\u{feff}".as_bytes()).unwrap_or(line)).copied().collect()
}

/// Without a byte order mark, the first character must be ASCII.
fn utf16(file: &[u8]) -> Option<String> {
    let unit: fn([u8; 2]) -> u16 = match file {
        [0xff, 0xfe, ..] | [1..0x80, 0, ..] => u16::from_le_bytes,
        [0xfe, 0xff, ..] | [0, 1..0x80, ..] => u16::from_be_bytes,
        _ => return None,
    };
    let (pairs, []) = file.as_chunks() else { return None };
    char::decode_utf16(pairs.iter().copied().map(unit)).collect::<Result<_, _>>().ok()
}

/// Reads `source` to its end as text.
pub fn read_from(mut source: impl Read) -> io::Result<String> {
    let mut bytes = vec![];
    source.read_to_end(&mut bytes)?;
    String::from_utf8(to_utf8(&bytes))
        .map_err(|_| io::Error::new(io::ErrorKind::InvalidData, "the text is neither UTF-8 nor UTF-16"))
}

/// Reads a file as text.
pub fn read(path: impl AsRef<Path>) -> io::Result<String> {
    read_from(std::fs::File::open(path)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_unicode_encoding_gives_the_same_text() {
        let text = "cmn_1\r\n# clé\r\n";
        for saved in [text.to_string(), format!("\u{feff}{text}"), "\u{feff}cmn_1\r\n\u{feff}# clé\r\n".into()] {
            let utf16 = |bytes: fn(u16) -> [u8; 2]| saved.encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
            for file in [saved.as_bytes().to_vec(), utf16(u16::to_le_bytes), utf16(u16::to_be_bytes)] {
                assert_eq!(read_from(&file[..]).unwrap(), text, "{file:?}");
            }
        }
    }

    #[test]
    fn bytes_in_no_unicode_encoding_are_left_unchanged_and_cannot_be_read_as_text() {
        for file in [&b"cl\xe9\n"[..], b"\xff\xfea\0b", b"\xff\xfe\0\xd8"] {
            assert_eq!(to_utf8(file), file);
            assert_eq!(read_from(file).unwrap_err().kind(), io::ErrorKind::InvalidData);
        }
    }
}
