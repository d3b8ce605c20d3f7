//! Finds the character encoding of a feed. Servers and documents often name the wrong one.

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};
use std::borrow::Cow;

/// Decodes a document. A byte order mark decides first. Otherwise the encoding is the first of these in which the bytes
/// are valid: UTF-8, the one in the XML declaration and the one in `content_type`. If there is none, it is guessed.
pub fn decode<'a>(body: &'a [u8], content_type: &str) -> Cow<'a, str> {
    let unmarked = match body {
        [b'<', 0, ..] => Some(UTF_16LE),
        [0, b'<', ..] => Some(UTF_16BE),
        _ => None,
    };
    if let Some(encoding) = Encoding::for_bom(body).map(|(encoding, _)| encoding).or(unmarked) {
        return encoding.decode(body).0;
    }
    let head = String::from_utf8_lossy(&body[..body.len().min(256)]);
    let declaration = head.trim_start().strip_prefix("<?xml").and_then(|rest| rest.split("?>").next());
    // Text in a legacy encoding is almost never valid UTF-8, unless it is ASCII or the 7-bit ISO-2022-JP.
    let utf_8 = (!body.is_ascii()).then_some(UTF_8);
    let named = [utf_8, declaration.and_then(|text| parameter(text, "encoding")), parameter(content_type, "charset")];
    let mut valid = named
        .into_iter()
        .flatten()
        .filter_map(|encoding| encoding.decode_without_bom_handling_and_without_replacement(body));
    valid.next().unwrap_or_else(|| guess(body))
}

/// Returns the encoding that follows `name=`. A declared UTF-16 is treated as UTF-8, because the declaration itself was
/// readable as ASCII.
fn parameter(text: &str, name: &str) -> Option<&'static Encoding> {
    let text = text.to_ascii_lowercase();
    let label = text.split_once(name)?.1.split(['=', ' ', '"', '\'', ';']).find(|part| !part.is_empty())?;
    Encoding::for_label_no_replacement(label.as_bytes()).map(Encoding::output_encoding)
}

fn guess(body: &[u8]) -> Cow<'_, str> {
    // A document still counts as UTF-8 if it has only a few invalid bytes, as when a summary was cut inside a
    // character.
    let lossy = String::from_utf8_lossy(body);
    let broken = lossy.matches(char::REPLACEMENT_CHARACTER).count();
    if broken * 4 <= lossy.chars().filter(|c| !c.is_ascii()).count() {
        return lossy;
    }
    let rest = &body[Encoding::ascii_valid_up_to(body).saturating_sub(16)..];
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(&rest[..rest.len().min(64 << 10)], false);
    detector.guess(None, Utf8Detection::Deny).decode(body).0
}
