//! Plain text from HTML, and the words of a text.

use html5gum::{DefaultEmitter, Token, Tokenizer};

/// The elements that can occur inside a word. Any other element separates two words.
const INLINE: &[&[u8]] = &[b"a", b"b", b"em", b"font", b"i", b"span", b"strong", b"u"];

/// Returns the runs of letters and digits, in lower case.
pub fn words(text: &str) -> impl Iterator<Item = String> {
    text.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()).map(str::to_lowercase)
}

/// Returns whether `asked` is not empty and each of its words is a prefix of a word in `known`.
pub fn finds(asked: &[String], known: &[String]) -> bool {
    !asked.is_empty() && asked.iter().all(|asked| known.iter().any(|word| word.starts_with(asked)))
}

/// Returns the tags of a page and the text between them.
pub fn html_tokens(html: &str) -> impl Iterator<Item = Token> {
    let mut emitter = DefaultEmitter::default();
    emitter.naively_switch_states(true);
    Tokenizer::new_with_emitter(html, emitter).flatten()
}

/// Returns the text of a page without tags, comments, scripts and styles. Entities are decoded.
pub fn of_html(html: &str) -> String {
    let (mut text, mut is_code) = (String::new(), false);
    for token in html_tokens(html) {
        let (name, opens) = match token {
            Token::StartTag(tag) => (tag.name, true),
            Token::EndTag(tag) => (tag.name, false),
            Token::String(part) if !is_code => {
                text.push_str(&String::from_utf8_lossy(&part.value));
                continue;
            }
            _ => continue,
        };
        is_code = opens && matches!(name.as_slice(), b"script" | b"style");
        if !INLINE.contains(&name.as_slice()) {
            text.push(' ');
        }
    }
    text
}
