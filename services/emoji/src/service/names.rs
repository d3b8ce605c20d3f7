//! The aliases, groups and keywords of emoji.

use emojis::{Emoji, Group};
use service_support_common::{embedded, prose};
use std::collections::BTreeMap;
use std::sync::LazyLock;
use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::is_combining_mark;

/// Each emoji by its Unicode name, which also serves as an alias. GitHub's short codes take precedence over these
/// names.
static NAMED: LazyLock<BTreeMap<String, &Emoji>> =
    LazyLock::new(|| all().map(|emoji| (snake_case(emoji), emoji)).collect());

/// Each emoji with its search words.
pub static KEYWORDS: LazyLock<Vec<(&Emoji, Vec<String>)>> = LazyLock::new(|| {
    let rows = embedded::rows(embedded::text(include_bytes!("../../data/emoji-keywords.zst")));
    let more: BTreeMap<_, _> = rows.filter_map(|[emoji, words]| Some((emojis::get(emoji)?, words))).collect();
    let words = |emoji: &'static Emoji| {
        emoji.shortcodes().chain([emoji.name()]).chain(more.get(emoji).copied()).flat_map(prose::words).collect()
    };
    emojis::iter().map(|emoji| (emoji, words(emoji))).collect()
});

/// Returns every emoji in every skin tone.
pub fn all() -> impl Iterator<Item = &'static Emoji> {
    emojis::iter().flat_map(|emoji| [emoji].into_iter().chain(emoji.skin_tones().into_iter().flatten().skip(1)))
}

/// Finds an emoji by an alias without colons.
pub fn find(alias: &str) -> Option<&'static Emoji> {
    let alias = alias.to_ascii_lowercase();
    emojis::get_by_shortcode(&alias)
        .or_else(|| NAMED.get(&alias).copied())
        .or_else(|| flag(alias.strip_prefix("flag-")?))
}

/// Returns the two letters as regional indicator symbols, if they form a flag.
pub fn flag(code: &str) -> Option<&'static Emoji> {
    if code.len() != 2 || !code.bytes().all(|letter| letter.is_ascii_alphabetic()) {
        return None;
    }
    let indicator = |letter: u8| char::from_u32(0x1F1E6 + u32::from(letter.to_ascii_uppercase() - b'A'));
    emojis::get(&code.bytes().filter_map(indicator).collect::<String>())
}

/// Returns the emoji in a tone from 1 (light) to 5 (dark), or `None` if it has no tones.
pub fn toned(emoji: &'static Emoji, tone: usize) -> Option<&'static Emoji> {
    emoji.skin_tones()?.nth(tone).filter(|_| (1..=5).contains(&tone))
}

/// Returns the aliases that resolve to this emoji, the usual one first.
pub fn aliases(emoji: &Emoji) -> Vec<String> {
    let name = Some(snake_case(emoji)).filter(|name| emojis::get_by_shortcode(name).is_none());
    emoji.shortcodes().map(String::from).chain(name).collect()
}

pub fn group(group: Group) -> &'static str {
    match group {
        Group::SmileysAndEmotion => "smileys",
        Group::PeopleAndBody => "people",
        Group::AnimalsAndNature => "nature",
        Group::FoodAndDrink => "food",
        Group::TravelAndPlaces => "travel",
        Group::Activities => "activities",
        Group::Objects => "objects",
        Group::Symbols => "symbols",
        Group::Flags => "flags",
    }
}

fn snake_case(emoji: &Emoji) -> String {
    let plain: String = emoji.name().nfd().filter(|sign| !is_combining_mark(*sign) && *sign != '’').collect();
    // Spell out these characters, because the names of two keycap emoji differ only in them.
    prose::words(&plain.replace('#', "hash").replace('*', "asterisk")).collect::<Vec<_>>().join("_")
}
