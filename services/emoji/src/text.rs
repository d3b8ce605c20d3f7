//! Aliases to emoji and back, each in one pass from the left.

use super::names;
use emojis::Emoji;

/// The longest emoji, a kiss in two skin tones, has so many code points.
const CHARS_MAX: usize = 10;

/// Each known `:alias:` as its emoji.
pub fn print(mut rest: &str) -> String {
    let mut out = String::with_capacity(rest.len());
    while let Some((before, opened)) = rest.split_once(':') {
        out.push_str(before);
        let known = opened.split_once(':').and_then(|(alias, after)| Some((names::find(alias)?, after)));
        let known = known.map(|(emoji, after)| with_tone(emoji, after).unwrap_or((emoji, after)));
        // The closing colon of an unknown alias is left to open the next.
        let (shown, after) = known.map_or((":", opened), |(emoji, after)| (emoji.as_str(), after));
        out.push_str(shown);
        rest = after;
    }
    out + rest
}

/// Slack counts tones as Fitzpatrick's scale does: 2 to 6.
fn with_tone<'a>(emoji: &'static Emoji, after: &'a str) -> Option<(&'static Emoji, &'a str)> {
    let (digit, after) = after.strip_prefix(":skin-tone-")?.split_at_checked(1)?;
    Some((names::toned(emoji, digit.parse::<usize>().ok()?.checked_sub(1)?)?, after.strip_prefix(':')?))
}

/// Each emoji as what `by` makes of it.
pub fn replace(mut rest: &str, by: fn(&Emoji) -> String) -> String {
    let mut out = String::with_capacity(rest.len());
    while let Some(first) = rest.chars().next() {
        if let Some((emoji, bytes)) = leading(rest, first) {
            out.push_str(&by(emoji));
            // Keyboards ask for the picture also where there is nothing else.
            rest = rest[bytes..].trim_start_matches('\u{fe0f}');
        } else {
            out.push(first);
            rest = &rest[first.len_utf8()..];
        }
    }
    out
}

/// The longest emoji that `text` begins with, and its bytes there.
fn leading(text: &str, first: char) -> Option<(&'static Emoji, usize)> {
    if first.is_ascii() && !matches!(first, '0'..='9' | '#' | '*') {
        return None;
    }
    let ends = text.char_indices().take(CHARS_MAX).map(|(at, sign)| at + sign.len_utf8());
    let (emoji, bytes) = ends.filter_map(|end| Some((emojis::get(&text[..end])?, end))).last()?;
    // ©, ™ and arrows are print unless a selector asks for the picture.
    let is_print = first < '\u{2300}' && bytes == first.len_utf8();
    (!is_print).then_some((emoji, bytes))
}
