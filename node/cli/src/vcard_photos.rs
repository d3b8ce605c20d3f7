//! Shortens the photos in a vCard file, so that a whole address book fits into one `contact.Import`.
//!
//! Photos make up most of such a file, and the service does not store them. Each is replaced by a few bytes rather than
//! removed, so that the reply still reports it.

use std::io::{self, BufRead};

/// The request type whose files may be shortened.
pub const REQUEST: &str = "ImportRequest";

/// Copies `file` with its embedded photos shortened, and stops early once the result has more than `bytes_max` bytes.
pub fn shorten(file: impl BufRead, bytes_max: u64) -> io::Result<Vec<u8>> {
    let (mut shortened, mut in_photo) = (vec![], false);
    for line in file.split(b'\n') {
        let line = line?;
        // Base64 has no colon. In vCard 2.1 its lines need not be indented, and an empty line ends them.
        if in_photo && !line.contains(&b':') && !line.trim_ascii().is_empty() {
            continue;
        }
        in_photo = is_embedded_photo(&line);
        shortened.extend(if in_photo { b"PHOTO;ENCODING=b:AAAA".as_slice() } else { &line });
        shortened.push(b'\n');
        if shortened.len() as u64 > bytes_max {
            break;
        }
    }
    Ok(shortened)
}

fn is_embedded_photo(line: &[u8]) -> bool {
    let start = String::from_utf8_lossy(&line[..line.len().min(200)]).to_ascii_uppercase();
    let Some((head, value)) = start.split_once(':') else { return false };
    let is_embedded = head.contains("ENCODING=B") || head.contains("BASE64") || value.starts_with("DATA:");
    head.split(';').next() == Some("PHOTO") && is_embedded
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_embedded_photos_are_shortened() {
        let short = "PHOTO;ENCODING=b:AAAA\n";
        for (photo, expected) in [
            ("PHOTO;ENCODING=b;TYPE=JPEG:/9j/\r\n 4AAQ\r\n SkZJ\r\n", short.to_string()),
            ("photo:data:image/png;base64,iVBO\n\tRw0K\n", short.to_string()),
            ("PHOTO;JPEG;BASE64:\n/9j/\n4AAQ\n\n", format!("{short}\n")),
            ("PHOTO:https://example.com/a\n .png\n", "PHOTO:https://example.com/a\n .png\n".into()),
            ("NOTE:see\n PHOTO;BASE64:x\n more\n", "NOTE:see\n PHOTO;BASE64:x\n more\n".into()),
        ] {
            let card = |photo: &str| format!("FN:Zoë\n{photo}TEL:1\n 2\nEND:VCARD\n");
            assert_eq!(String::from_utf8(shorten(card(photo).as_bytes(), 1000).unwrap()).unwrap(), card(&expected));
        }
    }
}
