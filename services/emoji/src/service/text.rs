//! Replacement of aliases by emoji and the reverse, each in one pass from left to right.

use super::names;
use emojis::Emoji;

/// The number of code points in the longest emoji, a kiss with two skin tones.
const CHARS_MAX: usize = 10;

/// Replaces each known `:alias:` with its emoji.
pub fn print(mut rest: &str) -> String {
    let mut out = String::with_capacity(rest.len());
    while let Some((before, opened)) = rest.split_once(':') {
        out.push_str(before);
        let known = opened.split_once(':').and_then(|(alias, after)| Some((names::find(alias)?, after)));
        let known = known.map(|(emoji, after)| with_tone(emoji, after).unwrap_or((emoji, after)));
        // The closing colon of an unknown alias may open the next alias.
        let (to_api, after) = known.map_or((":", opened), |(emoji, after)| (emoji.as_str(), after));
        out.push_str(to_api);
        rest = after;
    }
    out + rest
}

/// Slack numbers tones from 2 to 6, as the Fitzpatrick scale does.
fn with_tone<'a>(emoji: &'static Emoji, after: &'a str) -> Option<(&'static Emoji, &'a str)> {
    let (digit, after) = after.strip_prefix(":skin-tone-")?.split_at_checked(1)?;
    Some((names::toned(emoji, digit.parse::<usize>().ok()?.checked_sub(1)?)?, after.strip_prefix(':')?))
}

/// Replaces each emoji with the result of `by`.
pub fn replace(mut rest: &str, by: fn(&Emoji) -> String) -> String {
    let mut out = String::with_capacity(rest.len());
    while let Some(first) = rest.chars().next() {
        if let Some((emoji, bytes)) = leading(rest, first) {
            out.push_str(&by(emoji));
            // Keyboards add the emoji variation selector even to characters that have no text form.
            rest = rest[bytes..].trim_start_matches('\u{fe0f}');
        } else {
            out.push(first);
            rest = &rest[first.len_utf8()..];
        }
    }
    out
}

/// Returns the longest emoji at the start of `text`, and its length in bytes.
fn leading(text: &str, first: char) -> Option<(&'static Emoji, usize)> {
    if first.is_ascii() && !matches!(first, '0'..='9' | '#' | '*') {
        return None;
    }
    let ends = text.char_indices().take(CHARS_MAX).map(|(at, sign)| at + sign.len_utf8());
    let (emoji, bytes) = ends.filter_map(|end| Some((emojis::get(&text[..end])?, end))).last()?;
    // ©, ™ and arrows are plain text unless a variation selector asks for the emoji form.
    let is_print = first < '\u{2300}' && bytes == first.len_utf8();
    (!is_print).then_some((emoji, bytes))
}
