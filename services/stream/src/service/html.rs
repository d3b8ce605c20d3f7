//! Reading a fetched web page: its character set and its `meta` elements.

use charset::Encoding;
use html5gum::{DefaultEmitter, Token, Tokenizer};
use std::borrow::Cow;
use std::collections::BTreeMap;

/// How many bytes are searched for a declared character set.
const SNIFFED_BYTES: usize = 64 << 10;

/// Decodes a page as a browser does. A byte order mark decides first, then the `Content-Type` header, then a `meta`
/// element. Without any of these the character set is guessed.
pub fn decode<'a>(body: &'a [u8], content_type: &str) -> Cow<'a, str> {
    let declared = || {
        meta_elements(&body[..body.len().min(SNIFFED_BYTES)]).find_map(|element| match element.get("charset") {
            Some(label) => Encoding::for_label_no_replacement(label.as_bytes()),
            None if element.get("http-equiv")?.eq_ignore_ascii_case("content-type") => {
                named_in(element.get("content")?)
            }
            None => None,
        })
    };
    // If the charset declaration was readable as ASCII, the page cannot be UTF-16, so `output_encoding` replaces a
    // declared UTF-16 with UTF-8.
    let encoding = named_in(content_type).or_else(|| declared().map(Encoding::output_encoding));
    charset::decode(body, encoding)
}

/// Returns the character set that a media type names, as in `text/html; charset=Shift_JIS`.
fn named_in(media_type: &str) -> Option<&'static Encoding> {
    let media_type = media_type.to_ascii_lowercase();
    let label = media_type.split_once("charset")?.1.split(';').next()?.trim_matches(['=', ' ', '"', '\'']);
    Encoding::for_label_no_replacement(label.as_bytes())
}

/// Returns the attributes of each `meta` element. Markup inside scripts, styles, comments and templates does not count.
pub fn meta_elements(page: &[u8]) -> impl Iterator<Item = BTreeMap<String, String>> {
    let mut emitter = DefaultEmitter::default();
    // This makes the tokenizer read the content of `script`, `style` and `textarea` as text.
    emitter.naively_switch_states(true);
    let mut open_templates = 0_usize;
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    Tokenizer::new_with_emitter(page, emitter).flatten().filter_map(move |token| {
        match token {
            Token::StartTag(tag) if tag.name.as_slice() == b"meta" && open_templates == 0 => {
                return Some(tag.attributes.iter().map(|(name, value)| (text(name), text(&value.value))).collect());
            }
            Token::StartTag(tag) if tag.name.as_slice() == b"template" => open_templates += 1,
            Token::EndTag(tag) if tag.name.as_slice() == b"template" => {
                open_templates = open_templates.saturating_sub(1)
            }
            _ => {}
        }
        None
    })
}
